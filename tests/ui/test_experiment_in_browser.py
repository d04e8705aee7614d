"""The experiment's column in a real browser."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect
from tests.analysis.report.unfinished_runs import PAUSED_LEADER
from tests.cli.in_process import run_in_process
from tests.ui.experiment_page import Experimenter, figures
from tests.ui.experiment_samples import OWN
from tests.ui.exported_site import CHROMIUM
from tests.ui.run_page import AXE

from fencepost.ui.runs.sources import Source

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

STALLED = """
lab: v2
name: stalled
duration: 4s
cluster: {brokers: 1, topics: {orders: {replication-factor: 1}}}
clients: {shop: {produce: orders, rate: 2/s}}
steps: [{at: 2s, kill: b1}]
"""
LINGERING = """
lab: v2
name: lingering
duration: 1s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {orders: {replication-factor: 1}}}
clients: {shop: {produce: orders, rate: 10/s, config: {linger.ms: 5}}}
expect: [{id: quick, finally: delay(shop) < 250ms}]
"""
SLOW_LINK = "variants: {far: {patch: {steps: [{at: 0s, slow: shop -> b1, latency: 10ms}]}}}\n"
_OFFERED_SETTINGS = """async () => (await import("/static/app/choices.js"))
  .settingChoices(session.player, "shop").map(({ set }) => set)"""
MARKUP = "<img src=x onerror=alert(1)>"
_VIOLATIONS = """async () => (await axe.run({ resultTypes: ["violations"] })).violations
  .map(({ id, nodes }) => [id, nodes[0].html])"""


@pytest.fixture(scope="module", autouse=True)
def _own_scenario(home: Path) -> None:
    (home / "own.yaml").write_text(OWN)


@pytest.fixture
def page(page: Page) -> Page:
    page.set_viewport_size({"width": 1280, "height": 720})
    return page


def csv_of_command(command: str, folder: Path) -> str:
    """Run a printed command. `test_experiment_jobs` tests its quoting with a shell."""
    _, *words = shlex.split(command)
    done = run_in_process(*words, "--csv", "--jobs", 1, directory=folder)
    assert done.stdout, done.stderr
    return done.stdout


def opened(page: Page, url: str, link: str = "", *, has_mouse: bool = True) -> Experimenter:
    user = Experimenter(page, has_mouse)
    page.goto(url)
    if link:
        user.activate(page.get_by_role("link", name=link))
    expect(page.locator(".verdict").first).to_be_visible()
    user.settle()
    return user


@pytest.fixture(params=["keyboard", pytest.param("mouse", marks=pytest.mark.extended)])
def user(page: Page, url: str, request: pytest.FixtureRequest) -> Experimenter:
    """A user with a new experiment. It is shortened, because the page and the command both run each combination."""
    page.goto(url)
    link = page.get_by_role("link", name="New experiment").evaluate("(link) => link.href")
    return opened(page, f"{link}&set=duration=16s", has_mouse=request.param == "mouse")


def answer(user: Experimenter, home: Path) -> str:
    """Run the experiment, and return its CSV, which must be that of the printed command."""
    user.run_sweep()
    rows = user.download("CSV", home)
    assert rows == csv_of_command(user.command, home)
    return rows


@pytest.mark.extended
def test_question_what_each_acks_loses_in_a_crash(user: Experimenter, home: Path) -> None:
    user.add_fault("the followers", "Slow")
    user.add_fault("the leader", "Kill")
    user.enter("Producer shop: acks", "0")
    for value in ("1", "all"):
        user.enter("Producer shop: acks, another value", value)
    expect(user.page.locator("#run-experiment")).to_have_text("Run 3 combinations")
    lost = figures(answer(user, home), "lost")
    assert min(lost[:2]) > lost[2] == 0
    assert list(map(float, user.shown("Records lost"))) == lost


@pytest.mark.extended
def test_question_what_linger_does_to_throughput(user: Experimenter, home: Path) -> None:
    user.enter("Producer shop: linger.ms", "0, 100")
    user.enter("Run: duration", "8s")
    user.find_setting("buffer.memory")
    user.enter("Producer shop: buffer.memory", "16384")
    at_once, lingering = rates = figures(answer(user, home), "records_per_second")
    assert lingering > at_once
    assert list(map(float, user.shown("Records per second"))) == pytest.approx(rates, rel=0.01)


@pytest.mark.extended
def test_question_whether_a_consumer_repeats_or_skips(user: Experimenter, home: Path) -> None:
    user.add_fault("billing", "Kill")
    user.enter("Consumer billing: commit, another value", "before")
    rows = answer(user, home)
    repeated, skipped = figures(rows, "repeated"), figures(rows, "skipped")
    assert repeated[0] > repeated[1] == 0 == skipped[0] < skipped[1]
    assert list(map(float, user.shown("Records skipped"))) == skipped


@pytest.mark.extended
def test_question_what_one_slow_broker_does(user: Experimenter, home: Path) -> None:
    user.add_fault("one follower", "Slow")
    user.enter("slow one follower: latency", "1ms, 100ms")
    rows = answer(user, home)
    usual_ms, slow_ms = figures(rows, "p50_ms")
    assert slow_ms > usual_ms + 200
    assert figures(rows, "lost") == [0, 0]
    user.activate(user.page.get_by_role("button", name="more figure"))
    user.settle()
    assert user.shown("Median latency")[0] == f"{usual_ms:.0f} ms"


@pytest.mark.extended
@pytest.mark.parametrize("options", ["", "&vary=p1/linger.ms=0,5"], ids=["run", "sweep"])
def test_short_run_shows_its_whole_wait(page: Page, url: str, home: Path, options: str) -> None:
    (home / "short.yaml").write_text(PAUSED_LEADER)
    opened(page, f"{url}&scenario=short.yaml{options}")
    expect(page.get_by_text("recovered by itself")).to_be_in_viewport()


def test_timeline_gives_the_duration_two_thirds(page: Page, url: str, home: Path) -> None:
    (home / "stalled.yaml").write_text(STALLED)
    opened(page, f"{url}&scenario=stalled.yaml")
    expect(page.get_by_text("Time is compressed in the striped part, after 4.0 s.")).to_be_visible()
    page.get_by_role("button", name="Overview").click()
    timeline = page.get_by_role("slider", name="Time")
    expect(timeline).to_contain_text("stopped at 4.0 s")
    axis = timeline.locator("path.link").bounding_box()
    assert axis is not None
    page.mouse.click(axis["x"] + axis["width"] / 2, axis["y"])
    expect(timeline).to_have_attribute("aria-valuenow", re.compile(r"^(2\.9|3\.0)"))


def test_result_is_outdated_from_the_first_key_until_run(page: Page, url: str, home: Path) -> None:
    user = opened(page, url, "own.yaml")
    acks, outdated = page.get_by_label("Producer p1: acks", exact=True), page.locator("[inert] #result")
    acks.fill("2")
    expect(outdated).to_be_visible()
    expect(page.get_by_label("Download CSV")).to_be_disabled()
    acks.press("Enter")
    expect(page.locator("#mistakes")).to_contain_text("acks")
    expect(page.locator("#run-experiment")).to_be_disabled()
    page.get_by_role("button", name="Overview").click()
    user.press("Back to the experiment")
    user.enter("Producer p1: acks", "all")
    expect(outdated).to_have_count(0)

    acks.fill("1")
    user.press("Run")  # without Enter
    expect(page).to_have_url(re.compile("acks%3D1"))
    expect(outdated).to_have_count(0)
    assert user.download("CSV", home) == csv_of_command(f"{user.command} --seeds 1", home)
    page.go_back()
    expect(acks).to_have_value("all")


def test_mistake_marks_its_field_and_is_named_by_its_label_except_beside_the_yaml(page: Page, url: str) -> None:
    user = opened(page, f"{url}&{Source(text=LINGERING).query}")
    marked, mistakes = page.locator("input[aria-invalid=true]"), page.locator("#mistakes")
    user.enter("seeds", "100000")
    expect(marked).to_have_id("seeds")
    expect(mistakes).to_contain_text("1 combination and 100,000 runs")
    user.enter("seeds", "1")

    user.find_setting("orders min.insync.replicas")
    user.enter("Topic orders: min.insync.replicas", "5")
    expect(marked).to_have_value("5")
    expect(mistakes).to_have_text("“min.insync.replicas” of “Topic orders”: 5 acts as 1, because orders has 1 replica")
    expect(page.locator("#run-experiment")).to_be_enabled()

    user.enter("Producer shop: linger.ms", "-1")
    expect(mistakes).to_contain_text("“linger.ms” of “Producer shop”: ")
    user.press("Edit as YAML")
    expect(mistakes).to_contain_text("clients/shop: config/linger.ms: ")


def test_table_has_one_column_and_one_unit_for_a_wait_and_its_seeds_are_in_order(page: Page, url: str) -> None:
    text = LINGERING.replace("250ms", "5s").replace("duration: 1s", "duration: 2s")
    user = opened(page, f"{url}&{Source(text=text).query}&vary=linger.ms=20,1500&seeds=3")
    expect(page.locator("#selected-run")).to_be_visible()
    page.get_by_role("button", name=re.compile("Show .* more figure")).click()
    expect(page.get_by_role("button", name="Fewer figures")).to_be_visible()
    titles = page.locator("#results thead th").all_inner_texts()
    (title,) = (title for title in titles if re.search("Longest.* wait|Delay", title))
    short, long = user.shown(title)
    assert re.fullmatch(r"0\.0[\d. to]+ s", short) and long == "1.5 s"
    expect(page.get_by_label("Run to show").locator("option")).to_contain_text(["seed 1", "seed 2", "seed 3"])


def test_menu_of_a_librdkafka_producer_changes_its_own_defaults_and_names(page: Page, url: str) -> None:
    text = LINGERING.replace("config: {linger.ms: 5}", "library: librdkafka, config: {queue.buffering.max.ms: 0}")
    opened(page, f"{url}&{Source(text=text).query}")
    offered = page.evaluate(_OFFERED_SETTINGS)
    assert [change for change in offered if "/config/" in change] == [
        f"clients/shop/config/{change}"
        for change in ("enable.idempotence=true", "queue.buffering.max.ms=500", "batch.size=256")
    ]


def test_yaml_survives_a_mistake_and_a_reload_and_travels_in_a_link(page: Page, url: str, home: Path) -> None:
    user, editor = opened(page, url, "own.yaml"), page.get_by_label("Scenario", exact=True)
    user.enter("seeds", "2")
    user.press("Edit as YAML")
    editor.fill(wrong := OWN.replace("profile", "profil"))
    page.reload()
    expect(editor).to_have_value(wrong)
    expect(page.locator("#mistakes")).to_contain_text(re.compile("Line 8: .*did you mean"))
    expect(page.locator(".mistaken")).to_have_attribute("data-line", "8")

    editor.fill("lab: [v2")
    user.press("Edit as a form")
    expect(page.locator("#mistakes")).to_contain_text(re.compile("The form cannot show this text.*not YAML"))

    editor.fill(OWN.replace("acks: all", "rate: 7/s"))
    assert "rate: 7/s" in user.download("scenario", home)
    rows = answer(user, home)
    expect(page.get_by_role("button", name="Copy link")).to_have_count(0)  # it would need the token
    assert opened(page.context.new_page(), page.url).download("CSV", home) == rows


@pytest.mark.extended
def test_large_sweep_waits_for_run_and_keeps_its_rows_when_cancelled(page: Page, url: str, home: Path) -> None:
    user, status = Experimenter(page), page.locator("#experiment-status")
    page.goto(f"{url}&scenario=own.yaml&vary=acks=1,all&seeds=5000")
    expect(page.locator("#headline")).to_have_text("This experiment has not run yet.")
    user.activate(page.locator("#run-experiment"))
    expect(page.locator("#results")).to_contain_text("passed")
    expect(page.get_by_label("Finished runs")).to_be_visible()
    user.press("Cancel")
    expect(status).to_contain_text("Stopped")
    expect(page.locator(".verdict").first).to_contain_text("did not finish")
    expect(page.locator("#headline")).to_contain_text(re.compile(r"^After \d+ of 10,000 runs: "))
    expect(status).to_contain_text(f"Stopped: {len(figures(user.download('CSV', home), 'seed'))} of")
    user.enter("seeds", "5001")
    expect(page.locator("#mistakes")).to_contain_text("the limit is")
    page.reload()
    expect(page.locator("#headline")).to_contain_text(re.compile(r"^After \d+ of 10,000 runs: "))


@pytest.mark.extended
def test_range_in_a_field_finds_and_marks_its_threshold(page: Page, url: str, home: Path) -> None:
    user = opened(page, f"{url}&{Source(text=LINGERING.partition('expect:')[0]).query}")
    user.enter("Producer shop: linger.ms", "100..400")
    expect(page.locator("#mistakes")).to_contain_text("Select + Check")
    expect(page.locator("#run-experiment")).to_be_disabled()
    user.add_check("Writes of shop wait less than 5s")
    user.enter("Writes of shop wait less than: limit", "250ms")
    expect(page.locator("#run-experiment")).to_have_text("Find the threshold")
    user.run_sweep()
    expect(page.locator("#headline")).to_contain_text("Every check holds up to linger.ms=")
    expect(page.locator(".sweep-plots .threshold").first).to_be_attached()
    assert user.command.endswith("--vary linger.ms=100..400")
    expect(page.locator("#run-experiment")).to_have_text("Find the threshold")
    threshold = re.search(r"linger\.ms=\d+", page.locator("#headline").inner_text())[0]
    page.goto(page.url.partition("#")[0])
    expect(page.locator("#selected-run b").first).to_have_text(f"{threshold}: ")
    expect(page.locator("#result .problem")).to_have_count(0)
    user.press("Edit as YAML")
    expect(page.locator("#results tbody td:last-child").first).to_be_in_viewport(ratio=0.9)

    with page.expect_download() as saved:
        page.get_by_role("button", name="Download as HTML").click()
    saved.value.save_as(report := home / "range.html")
    page.goto(report.as_uri())
    page.get_by_text("Scenario: lingering-edited.yaml").click()
    assert "delay(shop) < 250ms" in user.saved(page.get_by_role("button", name="Save it"), home)
    assert (home / "lingering-edited.yaml").exists()


@pytest.mark.extended
def test_each_mistake_marks_its_field_and_an_empty_field_stays(page: Page, url: str) -> None:
    user, marked = opened(page, url, "own.yaml"), page.locator("[aria-invalid=true]")
    user.enter("Producer p1: acks", "2")
    user.enter("slow b1: latency", "25")
    expect(marked).to_have_count(2)
    user.enter("Producer p1: acks", "1")
    expect(marked).to_have_value("25")
    user.enter("slow b1: latency", "25ms")
    user.enter("kill b2: at", "")
    page.reload()
    expect(marked).to_have_attribute("aria-label", "kill b2: at")
    expect(marked).to_have_value("")
    user.enter("kill b2: at", "300ms")
    expect(marked).to_have_count(0)


@pytest.mark.extended
def test_suggested_check_is_added_by_its_button(page: Page, url: str) -> None:
    user = opened(page, f"{url}&{Source(text=STALLED).query}")
    user.press("Add this check")
    expect(page.get_by_label(re.compile("Outages of .* last less than: limit"))).to_be_in_viewport()
    user.press("Run")
    expect(page.locator("#result > .verdict")).to_contain_text("FAIL")
    expect(page.get_by_role("button", name="Find settings")).to_be_visible()


@pytest.mark.extended
def test_why_without_harm_offers_a_limit_as_a_button(page: Page, url: str) -> None:
    text = LINGERING.partition("expect:")[0].replace("linger.ms: 5", "linger.ms: 1500").replace("1s", "5s")
    user = opened(page, f"{url}&{Source(text=text).query}")
    user.press("Why?")
    user.activate(page.locator("dialog").get_by_role("button", name="Add this check"))
    expect(page.get_by_label("Writes of shop wait less than: limit")).to_have_value("1s")


def test_found_settings_are_those_of_the_command_and_can_be_applied(page: Page, url: str, home: Path) -> None:
    (home / "tuned.yaml").write_text(LINGERING.replace("linger.ms: 5", "linger.ms: 900") + SLOW_LINK)
    user = opened(page, f"{url}&scenario=tuned.yaml&vary=linger.ms=100,600")
    user.press("Find settings")
    expect(page.get_by_role("button", name="Apply and run")).to_be_visible()
    _, *words = shlex.split(page.locator("dialog code").inner_text())
    printed = run_in_process(*words, "--jobs", 1, directory=home).stdout
    expect(page.locator("#tune-answer")).to_have_text(printed.partition("\n\n")[0])
    user.press("Apply and run")
    expect(page.locator("#results tbody th")).to_have_text(["as written", "far"])
    expect(page.locator("#result .verdict").first).to_contain_text("PASS")
    expect(page.get_by_label("Producer shop: linger.ms", exact=True)).to_have_value("100")


@pytest.mark.extended
def test_incidents_have_a_list_and_the_misplaced_record_is_marked(page: Page, url: str) -> None:
    page.goto(url)
    page.get_by_role("button", name="Incidents").click()
    expect(page.locator("dialog").get_by_role("link", name="Poison record")).to_be_visible()
    page.keyboard.press("Escape")
    page.get_by_role("searchbox").fill("incident")
    page.get_by_role("button", name="All incidents").click()
    page.locator("dialog").get_by_role("link", name="Reordered retries").click()
    expect(page.get_by_text("At the same time")).to_be_visible()
    expect(page.locator("#moment .cell.danger")).to_contain_text("26")
    expect(page.locator(".incident-panels .cell.danger")).to_have_count(1)


@pytest.mark.extended
def test_saved_sweep_opens_from_home_with_its_experiment(page: Page, url: str, home: Path) -> None:
    rows = csv_of_command("fencepost run own.yaml --seed 4 --set p2/rate=9/s --vary p1/acks=1,all", home)
    name = f"own: {max(home.glob('runs/own/*')).name}"
    page.goto(url)
    page.get_by_role("button", name="Open a run").click()
    expect(page.locator("dialog").get_by_role("link", name=name)).to_be_visible()
    user = opened(page, url, name)
    expect(page.locator(".varied")).to_have_count(2)
    assert user.download("CSV", home) == rows
    user.download("scenario", home)
    assert figures(csv_of_command(user.command, home), "p99_ms") == figures(rows, "p99_ms")


def test_row_opens_the_run_of_its_sweep_after_the_file_has_changed(page: Page, url: str, home: Path) -> None:
    (file := home / "changing.yaml").write_text(OWN)
    user = opened(page, f"{url}&scenario={file.name}&vary=p1/acks=1,all#row=0")
    file.write_text(OWN.replace("kill: b2", "pause: b3"))
    user.press("p1/acks=all")
    expect(page.locator("#selected-run")).to_contain_text("p1/acks=all")
    expect(page.locator("#result")).to_contain_text("kill b2")


@pytest.mark.extended
def test_editor_says_what_overrides_a_long_text(page: Page, url: str, home: Path) -> None:
    variants = "variants: {acks-1: {patch: {clients: {p1: {acks: 1}}}}}\n"
    (home / "long.yaml").write_text(OWN + variants + "# more than fits on a screen\n" * 100)
    opened(page, f"{url}&scenario=long.yaml&variant=acks-1").press("Edit as YAML")
    expect(page.get_by_text("Applied on top of this text: variant acks-1")).to_be_in_viewport()


@pytest.mark.extended
def test_fault_survives_an_immediate_reload_and_an_outdated_tab(page: Page, url: str) -> None:
    own = f"{url}&scenario=own.yaml"
    user, outdated = opened(page, own), opened(page.context.new_page(), own)
    faults = page.locator("#experiment .remove:visible")
    count = faults.count()
    user.press("+ Fault")
    with page.route("**/api/jobs", lambda route: route.abort()):
        page.get_by_role("menuitem").first.click()
        page.reload()
    expect(faults).to_have_count(count + 1)
    user.settle()

    outdated.enter("seeds", "7")
    expect(outdated.page.locator("#conflict")).to_contain_text("Not saved")
    outdated.page.get_by_role("button", name="Load the newer version").click()
    expect(outdated.page.locator("#experiment .remove:visible")).to_have_count(count + 1)
    expect(outdated.page.get_by_label("seeds", exact=True)).to_have_value("1")


@pytest.mark.extended
def test_typed_text_stays_in_its_field_until_it_is_applied(page: Page, url: str) -> None:
    user, mistakes = opened(page, f"{url}&scenario=own.yaml"), page.locator("#mistakes")
    acks, marked = page.get_by_label("Producer p1: acks", exact=True), page.locator("[aria-invalid=true]")
    user.enter("seeds", "1,000")
    acks.fill("0, 1, all")
    page.reload()
    expect(acks).to_have_value("0, 1, all")
    expect(marked).to_have_value("1,000")
    user.press("Run")
    expect(mistakes).to_contain_text("seeds is not applied: '1,000' is not a number of seeds")
    expect(page.locator(".varied")).to_have_count(3)
    assert "vary" not in page.url
    user.press("Discard the changes")
    expect(mistakes).to_be_empty()

    for wrong in ("[0, 1", "*", "2"):
        user.enter("Producer p1: acks", wrong)
        expect(marked).to_have_value(wrong)
        expect(mistakes).to_contain_text(re.compile("p1: acks|“acks” of “Producer p1”"))
    page.route("**/api/jobs", lambda route: route.fulfill(status=503, body="Unavailable"), times=1)
    user.enter("Producer p1: acks", "1")
    expect(marked).to_have_value("1")
    user.press("Run")
    expect(page).to_have_url(re.compile("acks%3D1"))
    expect(marked).to_have_count(0)


@pytest.mark.extended
def test_change_is_judged_by_its_harm(page: Page, url: str) -> None:
    user = opened(page, f"{url}&scenario=demo&variant=acks-1")
    page.locator("#watch").click()
    page.locator("[data-target=p1]").first.click()
    page.get_by_role("menuitem", name="Wait for all in-sync replicas").click()
    page.get_by_role("button", name="Result", exact=True).click()
    expect(page.locator("#results tbody th")).to_have_text(["acks=1", "acks=all"])
    expect(page.locator("#results td:last-child")).to_have_text(["failed as expected", "passed"])

    user.enter("Producer p1: acks", "0")
    user.press("Run")
    page.get_by_role("button", name="Follow a lost record").click()
    expect(page.locator("#headline.loss")).to_contain_text(re.compile(r"Record p1-\d+ is lost"))
    expect(page.locator("#stage .selected.unnoticed").first).to_be_visible()
    page.get_by_role("button", name="Follow its messages").click()
    expect(page.locator(".sequence-choices")).to_contain_text("the worst harm")
    expect(page.locator(".sequence-choices")).not_to_contain_text("undefined")


@pytest.mark.extended
def test_incident_passes_with_its_fix(page: Page, url: str) -> None:
    user = Experimenter(page)
    page.goto(f"{url}&scenario=poison-record")
    user.press("Change the experiment")
    user.find_setting("on-poison")
    expect(page.get_by_label("Consumer worker: on poison", exact=True)).to_be_focused()
    page.keyboard.type("skip")
    page.reload()
    expect(page.locator("#incident")).to_be_visible()
    expect(page.get_by_label("Consumer worker: on poison", exact=True)).to_have_value("skip")
    user.press("Run")
    expect(page.locator("#result > .verdict")).to_contain_text("PASS")


@pytest.mark.extended
def test_why_is_readable_and_says_that_it_stopped(page: Page, url: str) -> None:
    opened(page, f"{url}&{Source(text=STALLED).query}")
    page.route("**/api/jobs", lambda _: None, times=1)  # the first search never responds
    page.get_by_role("button", name="Why?").click()
    page.get_by_role("button", name="Stop").click()
    expect(page.locator("dialog")).to_contain_text("Stopped before the first finding")
    page.get_by_role("button", name="Close").click()
    page.get_by_role("button", name="Why?").click()
    table = page.locator("dialog > table")
    expect(table).to_be_in_viewport(ratio=1)
    assert table.locator("td").first.bounding_box()["width"] > 250


@pytest.mark.extended
def test_finished_sweep_survives_back_and_a_reload_but_not_a_changed_file(page: Page, url: str, home: Path) -> None:
    (file := home / "long-sweep.yaml").write_text(
        STALLED.replace("duration: 4s", "duration: 301s").replace("2/s", "1/m")
    )
    user = Experimenter(page)
    page.goto(f"{url}&scenario={file.name}&vary=steps/step-1/for=1s,2s#view=cluster")
    expect(page.locator("#headline")).to_have_text("This experiment has not run yet.")
    user.press("Run 2 combinations")
    page.locator("#watch").click()
    page.locator("[data-target=shop]").first.click()
    page.get_by_role("menuitem", name="Kill").first.click()
    page.go_back()
    expect(page.locator("[data-target=shop]").first).to_be_visible()
    page.reload()
    user.press("Result")
    expect(page.locator("#results tbody tr")).to_have_count(2)
    assert len(figures(user.download("CSV", home), "seed")) == 2
    file.write_text(file.read_text().replace("at: 2s", "at: 3s"))
    page.reload()
    expect(page.locator("#headline")).to_have_text("This experiment has not run yet.")


@pytest.mark.extended
def test_fault_added_to_a_row_is_compared_with_that_row(page: Page, url: str) -> None:
    opened(page, f"{url}&scenario=own.yaml&vary=p1/acks=1,all#row=0")
    page.locator("#watch").click()
    page.locator("[data-target=b3]").first.click()
    page.get_by_role("menuitem", name="Kill").first.click()
    page.get_by_role("button", name="Result", exact=True).click()
    expect(page.locator("#results [aria-pressed=true]")).to_contain_text("kill b3")
    expect(page.locator("#results [aria-pressed=false]")).to_have_text("original")
    assert "&set=clients%2Fp1%2Facks%3D1" in page.url


def test_names_stay_text(page: Page, url: str, home: Path) -> None:
    text = f"{OWN}  - {{at: 1ms, note: {MARKUP}}}\nvariants: {{{MARKUP}: {{}}}}\n"
    (home / f"{MARKUP}.yaml").write_text(text)
    page.goto(url)
    expect(page.get_by_role("link", name=MARKUP)).to_be_visible()
    user = opened(page, f"{url}&{Source(text=text, vary=(f'description=a,{MARKUP}',)).query}")
    user.enter("Producer p1: acks", MARKUP)
    for place in ("#results", "#variant", "#experiment li:last-child", "#mistakes"):
        expect(page.locator(place)).to_contain_text(MARKUP)
    expect(page.locator("img")).to_have_count(0)


@pytest.mark.extended
@pytest.mark.skipif(not AXE.exists(), reason="tests/frontend/install installs axe-core")
@pytest.mark.parametrize("theme", ["light", "dark"])
def test_axe_finds_nothing(page: Page, url: str, theme: str) -> None:
    user = opened(page, f"{url}&scenario=demo&vary=acks=1,all#theme={theme}")
    page.evaluate(AXE.read_text())
    found = {"result": page.evaluate(_VIOLATIONS)}
    for name in ("+ Fault", "+ Check", "+ Setting", "Remove kill the leader", "Edit as YAML"):
        user.press(name)
        found[name] = page.evaluate(_VIOLATIONS)
        page.keyboard.press("Escape")
    page.get_by_role("link", name="Fencepost").click()
    expect(page.get_by_text("Your scenarios")).to_be_visible()
    found["home"] = page.evaluate(_VIOLATIONS)
    assert not any(found.values()), str(found)
