"""The Result page of saved and simulated runs, comparisons and sweeps, beside what the terminal prints."""

import json
import re
import shutil

import pytest
from playwright.sync_api import expect
from tests.cli.in_process import run_in_process
from tests.ui.exported_site import CHROMIUM, browser_page
from tests.ui.run_page import AXE, click
from tests.ui.ui_server import served

from fencepost.analysis.report.player import asset
from fencepost.analysis.views.headline.status import Condition
from fencepost.lab.errors import LabError
from fencepost.scenario.run.output.run_folder import SUMMARY_FILE
from fencepost.scenario.study.answer.stored_runs import answer_of_stored
from fencepost.ui.jobs.run_jobs import play
from fencepost.ui.runs.library import library
from fencepost.ui.runs.saved_results import saved_comparison, saved_summary, sweep_scenario

pytestmark = [pytest.mark.live, pytest.mark.thorough]

MARKUP = "<img src=x>"
FAILS = f"""
lab: v2
name: fails
duration: 2s
measure: {{from: 1s}}
cluster: {{brokers: 1, controllers: 1, topics: {{orders: {{partitions: 1}}}}}}
clients: {{p1: {{produce: orders, rate: 5/s, keys: ["{MARKUP}"]}}}}
expect:
  - {{id: outage, never: leader(orders-0) == none}}
  - {{id: many, finally: acked > 100}}
"""
MOVED = """
lab: v2
name: moved
duration: 4s
cluster: {brokers: 2, controllers: 1, profile: fast, topics: {orders: {replicas: [[b1, b2]]}}}
steps: [{at: 2s, stop: b2}]
expect: [{id: copies, always: isr(orders-0).size == 2}]
"""
COMMANDS = {
    "poison": ["poison-record", "--set", "duration=22s"],  # a changed incident has the page of an experiment
    "incident": ["poison-record"],
    "fails": ["fails.yaml"],
    "variants": ["demo", "--all-variants"],
    "runs/demo/sweep": ["demo", "--vary", "acks=all,1", "--seeds", "2"],
    "markup": ["fails.yaml", "--vary", f"clients/p1/keys=[a],[{MARKUP}]", "--vary", "rate=5/s,9/s"],
}


@pytest.fixture(scope="module")
def here(tmp_path_factory):
    """A folder for each command, with what it printed."""
    here = tmp_path_factory.mktemp("results")
    (here / "fails.yaml").write_text(FAILS)
    for folder, arguments in COMMANDS.items():
        done = run_in_process("run", *arguments, "--jobs", 1, "--report", folder, directory=here)
        assert done.returncode in (0, 1), done.stderr
        (here / folder / "printed").write_text(" ".join(done.stdout.split()))
    return here


@pytest.fixture(scope="module")
def visit(here):
    if CHROMIUM is None:
        pytest.skip("no Chromium on PATH")
    with served(here) as url, browser_page() as page:
        errors = []
        page.on("pageerror", lambda error: errors.append(error.stack))
        page.set_viewport_size({"width": 1280, "height": 720})

        def visit(query, ready="#watch"):
            page.goto("about:blank")
            page.goto(f"{url}&{query}")
            page.wait_for_selector(ready)
            return page

        yield visit
        assert not errors


def clock_s(page):
    return float(page.locator("#clock").inner_text().split()[0])


@pytest.mark.extended_except("poison|fails|variants|markup")
@pytest.mark.parametrize("folder", [folder for folder in COMMANDS if folder != "incident"])
def test_first_screen_states_what_the_terminal_states(visit, here, folder):
    page = visit(f"run={folder}")
    for line in (page.locator("#headline"), page.locator(".verdict").first):
        expect(line).to_be_in_viewport()
        assert line.inner_text() and line.inner_text() in (here / folder / "printed").read_text()


def test_checks_warnings_and_throughput_read_as_in_the_terminal(visit, here):
    page = visit("scenario=fails.yaml")
    for selector in (".unexpected", "#result .warning", ".throughput"):
        line = page.locator(selector).first
        expect(line).to_be_in_viewport()
        assert " ".join(line.inner_text().split()) in (here / "fails/printed").read_text()
    expect(page.locator("#checks")).to_contain_text("✔ outage: never leader(orders-0) == none")


def test_crashing_consumer_is_drawn_and_watched_in_its_group(visit):
    page = visit("run=poison")
    expect(page.locator("#moment")).to_contain_text(re.compile(r"has failed \d+ times"))
    expect(page.locator(".obstacle")).to_contain_text("worker crashes on the poison record")
    click(page, "Watch from just before")
    expect(page.get_by_role("group", name="Group view")).to_be_visible()
    assert 7 < clock_s(page) < 8, "the poison record is sent at 8 s"
    page.go_back()
    expect(page.locator("#moment")).to_be_visible()


@pytest.mark.parametrize(("fragment", "view"), [("t=3", "Partition"), ("t=3&view=quorum", "Quorum")])
def test_link_to_a_time_opens_there(visit, fragment, view):
    page = visit(f"run=poison#{fragment}", "#clock")
    expect(page.locator("#clock")).to_have_text("3.000 s")
    expect(page.get_by_role("group", name=f"{view} view")).to_be_visible()


@pytest.mark.extended
def test_rows_and_points_of_a_sweep_open_their_runs(visit):
    page = visit("run=runs/demo/sweep")
    selected = page.locator("#selected-run")
    expect(selected).to_contain_text(re.compile(r"acks=1: \d+ of \d+ acknowledged records were lost"))
    page.locator("#results").get_by_role("button", name="acks=all").press("Enter")
    expect(selected).to_contain_text(re.compile(r"acks=all: .*No record was lost"))
    page.locator(".sweep-plots [aria-label^='acks=1'] circle").first.click()
    expect(selected).to_contain_text("acknowledged, only here")
    expect(page.locator("#moment-title")).to_contain_text("the replicas of orders-0")
    page.get_by_label("Run to show").select_option("2")
    page.wait_for_function("() => session.player.end?.seed === 2")
    click(page, "Watch from just before")
    assert clock_s(page) < 2, "the leader is killed at 2 s"
    page.reload()
    expect(page.locator("#status")).to_have_text("acks=1 · seed 2")
    expect(page.get_by_role("group", name="Partition view")).to_be_visible()


@pytest.mark.extended
def test_sweep_opens_on_a_failed_run_although_a_passed_one_lost_records(visit):
    page = visit("scenario=demo&variant=acks-1&vary=acks=1,all&set=what-if=false")  # it expects a loss
    expect(page.locator("#causes")).to_have_text(re.compile(r"acks=all: Check \S+ held, but should have failed"))
    expect(page.locator("#causes")).to_be_in_viewport()
    expect(page.locator("#selected-run")).to_contain_text("acks=all: ")


def test_comparison_opens_a_failed_run_before_a_more_harmed_one(here):
    runs = [saved_summary(here / folder)["compared"] for folder in ("poison", "fails")]
    assert answer_of_stored(runs).worst_row == 1


@pytest.mark.extended
def test_variant_with_the_loss_heads_a_sweep_of_variants(visit):
    page = visit("scenario=demo&variants=&variants=acks-1")
    expect(page.locator("#headline")).to_have_text(re.compile(r"^acks-1: .*lost \d+ records"))
    expect(page.locator("#detail")).to_contain_text("as written: No acknowledged record was lost")


def test_failed_check_of_a_partition_is_drawn_when_it_failed(visit, here):
    (here / "moved.yaml").write_text(MOVED)
    page = visit("scenario=moved.yaml")
    expect(page.locator("#moment-title")).to_contain_text(re.compile(r"When the check failed, at 2\.\d s"))


@pytest.mark.extended
def test_link_to_a_comparison_has_the_figures_of_the_same_variants(visit):
    saved = visit("run=variants").locator("#results td:has(.amount)").all_inner_texts()
    page = visit("scenario=demo&b-scenario=demo&b-variant=acks-1")
    expect(page.locator("#results td:has(.amount)")).to_have_text(saved)
    click(page, "Follow a lost record")
    expect(page.locator(".outcome").last).to_contain_text("Acknowledged, then lost")


@pytest.mark.extended
def test_messages_open_on_the_failed_check(visit):
    page = visit("scenario=deployment-rebalances&set=duration=34s")  # changed, so that it has no chart
    expect(page.locator("#moment")).to_contain_text("worker-")
    click(page, "Follow the messages")
    page.wait_for_selector(".sequence-picture")
    expect(page.locator("#headline")).to_contain_text("Check group-undisturbed failed at 10.0s")


@pytest.mark.extended
def test_loss_without_acknowledgements_is_drawn_after_the_crash(visit):
    page = visit("scenario=demo&set=acks=0")
    expect(page.locator("#moment")).to_contain_text("killed")
    click(page, "Follow a lost record")
    expect(page.locator(".outcome")).to_contain_text("no longer in the leader's log")


def test_values_of_a_sweep_stay_text(visit):
    page = visit("run=markup#row=2")
    for selector in ("#results", "#selected-run", ".sweep-plots"):
        expect(page.locator(selector)).to_contain_text(MARKUP)
    assert page.locator("img").count() == 0


@pytest.mark.extended_except("fails")
@pytest.mark.skipif(not AXE.exists(), reason="tests/frontend/install installs axe-core")
@pytest.mark.parametrize("folder", ["poison", "incident", "fails", "runs/demo/sweep"])
def test_axe_finds_nothing_and_a_phone_needs_no_sideways_scrolling(visit, folder):
    page = visit(f"run={folder}")
    page.evaluate(AXE.read_text())
    for scheme, width in (("dark", 400), ("light", 1280)):
        page.emulate_media(color_scheme=scheme)
        page.set_viewport_size({"width": width, "height": 720})
        page.wait_for_function("() => main.scrollWidth <= main.clientWidth")
        violations = page.evaluate("async () => (await axe.run({ resultTypes: ['violations'] })).violations")
        assert [(one["id"], one["nodes"][0]["html"]) for one in violations] == []


def without_summaries(folder, copy):
    return shutil.copytree(folder, copy / "saved", ignore=shutil.ignore_patterns(SUMMARY_FILE))


@pytest.mark.extended_except("incident|fails")
@pytest.mark.parametrize("folder", ["poison", "incident", "fails"])
def test_run_without_a_summary_gets_the_same_one(here, tmp_path, folder):
    restored = saved_summary(without_summaries(here / folder, tmp_path))
    assert json.loads(json.dumps(restored)) | {"compared": None} == saved_summary(here / folder) | {"compared": None}


@pytest.mark.parametrize("folder", ["variants", "runs/demo/sweep", "markup"])
def test_several_runs_without_a_summary_get_the_same_table(here, tmp_path, folder):
    columns = saved_comparison(here / folder)["columns"]
    shown = slice(None if folder == "variants" else sum(not column["is_minor"] for column in columns))

    def stated(place):
        comparison = saved_comparison(place)
        cells = {tuple(row["labels"]): [cell["text"] for cell in row["cells"][shown]] for row in comparison["rows"]}
        options = json.dumps(comparison.get("experiment"))
        return (
            comparison["closing"],
            [column["title"] for column in comparison["columns"][shown]],
            cells,
            options,
            sweep_scenario(place),
        )

    assert stated(without_summaries(here / folder, tmp_path)) == stated(here / folder)


def test_only_a_sweep_of_another_release_warns_that_its_rows_may_differ(here, tmp_path):
    assert not saved_comparison(here / "markup")["rerun_note"]
    assert "another release" in saved_comparison(without_summaries(here / "markup", tmp_path))["rerun_note"]


@pytest.mark.parametrize("text", ["", "[1]", '{"comparison": {}}'])
def test_damaged_summary_is_reported(tmp_path, text):
    (tmp_path / SUMMARY_FILE).write_text(text)
    with pytest.raises(LabError, match="holds no run"):
        play({"query": f"run={tmp_path}"}, print)


def test_library_lists_saved_sweeps(here, monkeypatch):
    monkeypatch.chdir(here)
    assert [sweep["run"] for sweep in library()["sweeps"]] == ["runs/demo/sweep"]


def test_page_agrees_on_the_conditions_in_which_a_partition_works():
    first = min(condition for condition in Condition if condition.is_working)
    assert f"FIRST_WORKING_CONDITION = {first.value};" in asset("result/run.js")
