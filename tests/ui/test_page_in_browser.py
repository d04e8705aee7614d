"""The web UI in a real browser."""

from __future__ import annotations

import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, get_args

import pytest
import yaml
from aiokafka.partitioner import murmur2
from confluent_kafka import Consumer, Producer
from playwright.sync_api import Page, expect
from tests.cli.in_process import run_in_process
from tests.oracle import experiment
from tests.oracle.designs import draw
from tests.scenario.why.lossy_scenario import ONE_OF_TWO
from tests.ui.exported_site import CHROMIUM
from tests.ui.run_page import AXE, BUSY, LOSES, VARIANT, click, download, show
from tests.ui.ui_server import served

import fencepost
from fencepost.analysis.report.player import pack, report_page, run_messages
from fencepost.analysis.views.encoding import encode_message
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import (
    BatchAppended,
    NodeFaulted,
    NodeStarted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    RecordAcknowledged,
    RecordSent,
    Traced,
)
from fencepost.base.trace.groups import GroupStateChanged
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.keys.lesson import View
from fencepost.scenario.library import known_scenarios

pytestmark = [
    pytest.mark.live,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]
LESSON = """
lesson:
  teaches: acks=1 loses <b>data</b>
  predict: What of the acknowledged records?
  choices: [All are there, The last ones are lost]
  answer: The last ones are lost
  chapter: What an acknowledgement means
  moments:
    - {after: crash + 100ms, view: cluster, check: leader(orders-0) == none, text: The leader is down}
  explains: The leader answers before another replica has the record.
  change: {variant: wait-for-all, text: Wait., result: Now no acknowledged record is lost., at: 4s, view: partition}
"""
CLEANED = """
lab: v2
name: cleaned
duration: 8s
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config: {log.cleaner.backoff.ms: 200, log.retention.check.interval.ms: 200, log.initial.task.delay.ms: 0,
           offsets.topic.num.partitions: 1, share.coordinator.state.topic.num.partitions: 1}
  topics:
    idle: {partitions: 1}
    prices: {config: {cleanup.policy: compact, segment.ms: 500, min.cleanable.dirty.ratio: 0.01}}
    clicks: {config: {retention.ms: 4500, segment.ms: 1000}}
    jobs: {partitions: 14}
clients:
  p1: {produce: prices, rate: 5/s, count: 10, keys: [apple, bread, apple], values: [1, 2]}
  p2: {produce: clicks, rate: 2/s, count: 10}
  p3: {produce: jobs, rate: 10/s, starts: 3s}
  prices-reader: {consume: prices, starts: 7s, config: {auto.offset.reset: earliest}}
  clicks-reader: {consume: clicks, starts: 7s, config: {auto.offset.reset: earliest}}
  w1: {consume: jobs, group: modern, config: {group.protocol: consumer}}
  s1: {consume: jobs, share-group: queue, work: 150ms}
"""
POWER_LOSS = """
lab: v2
name: power-loss
duration: 8s
cluster: {brokers: 1, controllers: 1, profile: fast, storage: {writeback: 1s}, topics: {orders: {partitions: 1}}}
clients: {p1: {produce: orders, rate: 20/s, count: 80}}
steps: [{id: dark, at: 4s, power-off: b1, for: 1s}]
"""
RACKS = """
lab: v2
name: racks
duration: 3s
cluster:
  brokers: [{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: b}]
  controllers: 1
  profile: fast
  topics: {events: {partitions: 1, replication-factor: 3}}
clients: {p1: {produce: events, rate: 5/s}}
"""


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The URL of the UI, opened on a run that loses records."""
    here = tmp_path_factory.mktemp("page")
    (here / "loses.yaml").write_text(LOSES)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(here))
        with served(here, "loses.yaml", "--seed", "1") as printed:
            yield printed


@pytest.fixture
def page(page: Page) -> Page:
    page.set_viewport_size({"width": 1280, "height": 650})
    page.emulate_media(reduced_motion="reduce")
    return page


def visit(page: Page, url: str) -> None:
    """Open a run and wait until it is fully rendered."""
    page.goto("about:blank")
    page.goto(url)
    expect(page.locator("#status")).to_have_text(re.compile(r"seed \d+$"))


def own_scenario(address: str, path: Path, text: str) -> str:
    path.write_text(text)
    return f"{address.partition('&')[0]}&scenario={path}"


def open_trace(page: Page, path: Path, trace: list[Traced], name: str = "trace") -> None:
    packed = pack(map(encode_message, run_messages({"name": name}, {"seed": 1, "target": "local"}, trace)))
    source = {"run": name}
    path.write_text(report_page(name, "", {"source": source, "runs": [{"source": source, "packed": packed}]}), "utf-8")
    visit(page, f"{path.as_uri()}#t=999")


@pytest.mark.thorough
def test_lost_record_can_be_inspected_and_fixed_with_acks_all(page: Page, address: str, tmp_path: Path) -> None:
    visit(page, address)
    click(page, "Watch from just before")
    headline = page.locator("#headline")
    page.keyboard.press("Home")
    expect(headline).to_have_class("")
    page.locator("#timeline .sign.loss").first.click()
    expect(headline).to_contain_text("lost")
    page.keyboard.press("r")
    expect(page.locator(".history li").first).to_contain_text("p1 sends")
    expect(page.locator(".history li").last).to_contain_text("truncates")
    expect(page.locator(".outcome")).to_contain_text("Acknowledged, then lost")
    outcomes = Counter(
        page.evaluate("""async () => {
          const { recordHistory } = await import("/static/model/history.js"), { player } = session;
          return [...player.records.byName.keys()].map((name) => recordHistory(player, name).outcome);
        }""")
    )
    assert outcomes["committed"] > outcomes["lost"] == page.evaluate("session.player.end.lost") > 0

    page.locator("[data-target=p1]").click()
    page.get_by_role("menuitem", name="Wait for all in-sync replicas").click()
    fixed = "With acks=all, no acknowledged record is lost."
    expect(headline).to_have_text(fixed)
    expect(page.locator("#figures tr", has_text="records lost").locator("td")).to_have_text(
        ["Acknowledged records lost", str(outcomes["lost"]), "0"]
    )
    page.goto(page.url.replace("#", "&b-set=clients/p1/rate=often#"))
    expect(headline).to_have_text("This change was rejected.")
    expect(page.locator(".chip")).to_have_count(2)
    page.go_back()
    expect(headline).to_have_text(fixed)
    for url in (page.url, download(page, "Download as HTML", tmp_path / "run.html").as_uri()):
        visit(page, url)
        expect(headline).to_have_text(fixed)
    click(page, "Open this run")
    click(page, "Result")
    expect(page.locator("#result")).to_contain_text("✔ durable: finally no-lost-acks")
    expect(page.locator("#result")).to_contain_text("PASS: 4 checks hold.")


@pytest.mark.extended
def test_seeking_backward_and_forward_gives_same_state(page: Page, address: str) -> None:
    visit(page, address)
    forwards, backwards = page.evaluate("""async () => {
          const { partitionOf } = await import("/static/model/state.js"), { player } = session;
          const at = (index) => { player.seekFrame(index); return JSON.stringify(partitionOf(player.get, "orders-0")) };
          const indexes = [...player.frames.keys()].filter((index) => index % 20 === 0);
          return [indexes.map(at), indexes.reverse().map(at).reverse()];
        }""")
    assert forwards == backwards
    assert len(set(forwards)) > 50


@pytest.mark.extended
def test_url_restores_playback_position(page: Page, address: str) -> None:
    visit(page, f"{address}#t=0")
    page.locator("#timeline .sign.cut").first.click()
    show(page, "Cluster")
    headline = page.locator("#headline").inner_text()
    assert re.search(r"#t=\d", page.url)
    visit(page, page.url)
    expect(page.locator("#headline")).to_have_text(headline)
    expect(page.locator("#step")).to_contain_text("truncates")


@pytest.mark.thorough
def test_offset_axis_shows_small_loss_in_long_log_and_murmur2_matches_kafka(page: Page, address: str) -> None:
    visit(page, address)
    windows = "async (points) => (await import('/static/draw/offset-axis.js')).offsetWindows(points, 30)"
    shown = [
        offset for one in page.evaluate(windows, [2000, 491, 500, 3000]) for offset in range(one["first"], one["end"])
    ]
    assert {*range(491, 500), 2000, 2999} <= set(shown)
    assert shown == sorted(set(shown)) and len(shown) <= 30
    assert page.evaluate(windows, [0]) == [{"first": 0, "end": 30}]
    keys = ["", "a", "ab", "bob", "dave", "alice", "größer als €"]
    hashes = page.evaluate("async (keys) => keys.map((await import('/static/model/murmur2.js')).murmur2)", keys)
    assert hashes == [murmur2(key.encode()) & 0x7FFFFFFF for key in keys]


@pytest.mark.thorough
@pytest.mark.extended_except("400")
@pytest.mark.parametrize(("width", "scheme"), [(1280, "dark"), (800, "dark"), (400, "light")])
def test_no_view_overflows_the_viewport(
    page: Page, address: str, tmp_path_factory: pytest.TempPathFactory, width: int, scheme: Any
) -> None:
    page.set_viewport_size({"width": width, "height": 900})
    page.emulate_media(color_scheme=scheme)
    visit(page, own_scenario(address, tmp_path_factory.getbasetemp() / "busy.yaml", BUSY) + "#t=3.5")
    for view, fact in {
        "Overview": "Group billing",
        "Cluster": "consumer in billing",
        "Topic": "has waited 500 ms",
        "Partition": "high watermark",
        "Group": "w1 was killed",
        "Transactions": "holds read_committed consumers at offset 0",
        "Quorum": "Network partition",
        "Metrics": "latency of p1",
        "Records": "Each pointer shows how far",
    }.items():
        show(page, view)
        expect(page.locator("main")).to_contain_text(fact)
        assert page.evaluate("Math.max(document.documentElement.scrollWidth, main.scrollWidth)") <= width, view


@pytest.mark.extended
def test_a_large_cluster_shows_its_one_offline_partition(page: Page, tmp_path: Path) -> None:
    trace = [Traced(0, f"b{node}", NodeStarted(node, ("broker",), f"r{node % 3}")) for node in range(1, 31)]
    for number in range(1000):
        nodes = (30,) if number == 777 else tuple((number + i) % 29 + 1 for i in range(3))
        trace.append(
            Traced(
                1, "b1", PartitionMetadataApplied(f"t{number // 50}", number % 50, nodes[0], 0, 0, nodes, nodes, (), 1)
            )
        )
    open_trace(page, tmp_path / "large.html", [*trace, Traced(2, "lab", NodeFaulted("b30", "killed"))])
    expect(page.locator("#headline")).to_have_text("b30 is down: 1 partition is offline.")
    expect(page.locator("#stage text.loss")).to_have_text(["t15", "1 offline"])
    assert page.locator("#stage svg *").count() < 1000


def go_to(page: Page, fragment: str) -> None:
    page.evaluate(
        """(fragment) => new Promise((done) => {
          addEventListener("hashchange", () => requestAnimationFrame(() => requestAnimationFrame(done)), {once: true});
          location.hash = fragment;
        })""",
        fragment,
    )


def drawn_number(page: Page, pattern: str) -> int:
    found = re.search(pattern, "\n".join(page.locator("#stage text, #stage p").all_text_contents()))
    assert found, pattern
    return int(found[1])


@pytest.mark.thorough
def test_views_draw_the_records_that_a_new_consumer_reads(
    page: Page, address: str, tmp_path_factory: pytest.TempPathFactory
) -> None:
    visit(page, own_scenario(address, tmp_path_factory.getbasetemp() / "cleaned.yaml", CLEANED) + "&seed=1")
    for topic, removed in (("prices", "compacted"), ("clicks", "deleted")):
        for view in ("topic", "records", "partition"):
            go_to(page, f"t=7.1&view={view}&topic={topic}&partition={topic}-0")
            read = page.evaluate(f"session.player.get('client/{topic}-reader/read')")
            assert 0 < read < 10
            expect(page.locator("#stage rect.cell.e0:not(.open)")).to_have_count(read)
            expect(page.locator(f"#stage rect.cell.{removed}")).to_have_count(10 - read)
    go_to(page, "t=7.1&view=group&group=modern")
    assert drawn_number(page, r"(\d+) partitions, \d+ processed") == 14
    go_to(page, "t=7.1&view=topic&topic=prices")
    page.get_by_label("Find a key or value").fill("bread")
    page.keyboard.press("Enter")
    expect(page.get_by_role("search")).to_contain_text("3 records")
    click(page, "prices-0@1")
    expect(page.locator(".inspector")).to_contain_text("removed by compaction")


@pytest.mark.thorough
def test_records_drawn_as_synced_survive_power_loss(page: Page, address: str, tmp_path: Path) -> None:
    visit(page, own_scenario(address, tmp_path / "power.yaml", POWER_LOSS) + "&seed=1")
    go_to(page, "t=4.5&view=partition")
    end, cached = drawn_number(page, r"log end (\d+)"), drawn_number(page, r"(\d+) may be lost")
    assert 20 <= cached <= 23, "one second of writes"
    assert page.evaluate("session.player.end.lost") <= cached < end


@pytest.mark.thorough
@pytest.mark.soak_except("140|226")
@pytest.mark.parametrize("seed", [35, 36, 140, 226, 231])
def test_page_counts_the_duplicates_of_an_application_as_the_result_does(page: Page, tmp_path: Path, seed: int) -> None:
    run, _ = experiment.run(draw(seed))
    open_trace(page, tmp_path / "application.html", list(run.trace))
    shown = page.evaluate("""async () => {
          const { duplicatesIn } = await import("model/history.js"), { player } = session;
          return player.get("partitions").flatMap((name) => duplicatesIn(player, name)).length;
        }""")
    assert shown == run.result.duplicates


@pytest.mark.thorough
def test_headlines_do_not_count_transaction_markers_as_records(page: Page, address: str, tmp_path: Path) -> None:
    text = POWER_LOSS.replace("count: 80", "count: 4, transactional-id: p1, transaction: 1s").replace("8s", "5s")
    visit(page, own_scenario(address, tmp_path / "markers.yaml", text) + "&seed=1")
    for view in ("records", "topic"):
        go_to(page, f"t=3.5&view={view}")
        expect(page.locator("#headline")).to_contain_text("4 records and 1 transaction marker")


@pytest.mark.extended
def test_menu_partitions_a_rack_for_the_entered_duration(page: Page, address: str, tmp_path: Path) -> None:
    visit(page, own_scenario(address, tmp_path / "racks.yaml", RACKS) + "#t=1&view=cluster")
    click(page, "Break something")
    click(page, "More faults")
    click(page, "rack(a)")
    page.get_by_label("For", exact=True).fill("500ms")
    page.get_by_role("menuitem", name="fencepost break partition 'rack(a)' rest --for 500ms").click()
    page.wait_for_function("() => session.other?.end")
    page.evaluate("session.seek(session.player.zero + 1.2e6)")
    changed = page.locator("#stage .panel").last
    expect(changed).to_contain_text("A network split cuts off b1")
    expect(changed).to_contain_text("b2, b3, c1, p1")
    page.evaluate("session.seek(session.player.zero + 1.6e6)")
    expect(changed).not_to_contain_text("side A")


@pytest.mark.thorough
def test_every_fault_that_the_menu_offers_is_valid(page: Page, address: str, tmp_path: Path) -> None:
    visit(page, own_scenario(address, tmp_path / "racks.yaml", RACKS))
    offered = page.evaluate("""async () => {
          const { catalogueChoices, faultChoices } = await import("/static/app/choices.js"), { player } = session;
          const { faults } = await (await import("/static/app/backend.js")).request("api/library?only=faults");
          return [
            ...["b1", "c1", "p1 -> b1", "b1 -> b2"].flatMap((target) => catalogueChoices(player, target, faults)),
            ...["b1", "c1", "p1", "rack(b)", "p1 -> b1"].flatMap((target) => faultChoices(player, target, "")),
          ];
        }""")
    for choice in offered:
        target = [choice["target"], "rest"] if choice["verb"] == "partition" else choice["target"]
        step = {"id": "tried", "at": "1s", choice["verb"]: target, **choice.get("options", {})}
        make_plan(read_document(RACKS) | {"steps": [step]})
    pairs = {(choice["verb"], choice["target"]) for choice in offered}
    assert {("fail", "b1"), ("bit-rot", "b1"), ("blackhole", "p1 -> b1")} <= pairs
    assert not pairs & {("fail", "c1"), ("start", "b1"), ("ring", "b1"), ("reorder", "p1 -> b1")}


@pytest.mark.extended
@pytest.mark.skipif(not AXE.exists(), reason="tests/frontend/install installs axe-core")
@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_axe_finds_no_serious_problem(
    page: Page, address: str, tmp_path_factory: pytest.TempPathFactory, scheme: Any
) -> None:
    problems: dict[str, Any] = {}

    def examine(screen: str) -> None:
        for violation in page.evaluate("async () => (await axe.run({ resultTypes: ['violations'] })).violations"):
            if violation["impact"] in ("serious", "critical"):
                problems[f"{screen}: {violation['id']}"] = [node["html"] for node in violation["nodes"]][:3]

    page.emulate_media(color_scheme=scheme)
    here = tmp_path_factory.getbasetemp()
    views = [f"t=3.5&view={name}" for name in get_args(View)]
    for url, screens in (
        (own_scenario(address, here / "busy.yaml", BUSY), views),
        (own_scenario(address, here / "cleaned.yaml", CLEANED), ["t=7&view=group&group=queue", "t=7&view=records"]),
        (address, ["t=2.5&view=partition&record=p1-000090"]),
    ):
        visit(page, url)
        page.evaluate(AXE.read_text())
        for screen in screens:
            go_to(page, screen)
            examine(screen)
    click(page, "Break something")
    examine("the fault menu")
    assert not problems, str(problems)


def take_lesson(page: Page) -> None:
    expect(page.locator("#next")).to_be_disabled()
    expect(page.locator("#lesson-title")).to_be_focused()
    click(page, "All are there")
    page.get_by_role("button", name="The last ones are lost").dispatch_event("click")  # too late
    expect(page.locator("#timeline")).to_be_hidden()
    click(page, "Next →")
    expect(page.locator("#guide")).to_contain_text("The leader is down")
    expect(page.locator("#headline")).to_contain_text("1 partition is offline")
    expect(page.locator("#next")).to_be_in_viewport(ratio=0.99)
    click(page, "Next →")
    expect(page.locator("#verdict")).to_have_text("✕ You predicted: All are there")
    click(page, "Next →")
    click(page, "Run the change →")
    expect(page.locator("#headline")).to_have_text("Now no acknowledged record is lost.")
    expect(page.locator("#clock")).to_contain_text("4.0")
    expect(page.locator("#figures")).not_to_contain_text("durable")
    click(page, "Next →")
    page.get_by_role("link", name="All lessons").click()
    expect(page.locator(".chapters")).to_be_visible()
    assert "#" not in page.url, "the next lesson must not open at this one's time"


@pytest.mark.thorough
def test_lesson_shows_prediction_then_result_then_variant(page: Page, address: str, tmp_path: Path) -> None:
    page.goto(own_scenario(address, tmp_path / "own.yaml", LOSES + LESSON + VARIANT) + "&predict=1")
    take_lesson(page)
    page.go_back()
    expect(page.locator("#guide")).to_contain_text("acks=1 loses <b>data</b>")


@pytest.mark.thorough
def test_an_exercise_is_shown_without_its_solution(page: Page, address: str, tmp_path: Path) -> None:
    exercise = (
        "lesson: {teaches: Secret, explains: Secret, exercise: {task: Lose none, yours: clients/p1/acks, runs: 2}}"
    )
    visit(
        page,
        own_scenario(address, tmp_path / "own.yaml", LOSES.replace(", verdict: violated", "") + exercise)
        + "&predict=1",
    )
    expect(page.locator("#task")).to_have_text("Lose none")
    assert "Secret" not in page.evaluate("JSON.stringify(session.player.head)")
    for answer, grade in (("[", "Correct it"), ("acks=1", '"durable" is not met'), ("all", "✓ Solved (2 runs).Secret")):
        page.locator("textarea").fill(answer)
        click(page, "Check answer")
        expect(page.locator("#grade")).to_contain_text(grade)


@pytest.mark.extended
def test_dropping_a_clicked_message_creates_a_what_if_run(page: Page, address: str, tmp_path: Path) -> None:
    visit(page, f"{address}#t=0")
    page.evaluate("""() => {
          const { delivered, zero } = session.player;
          const { left, arrived } = delivered.find((one) => one.kind === "records" && one.left > zero + 6e6);
          session.seek((left + arrived) / 2);
        }""")
    page.locator("#stage .message.records").last.click()
    page.get_by_role("menuitem", name="Drop Fetch messages").click()
    expect(page.locator("#figures")).to_be_visible()
    click(page, "Break something")
    page.get_by_role("menuitem", name="Kill the process dies").click()
    expect(page.locator(".chip")).to_have_count(2)
    text = download(page, "Save as scenario", tmp_path / "saved.yaml").read_text()
    assert [step.verb for step in make_plan(read_document(text)).steps] == ["slow", "kill", "drop", "kill"]
    assert (
        re.findall("^# (.*)", text, re.MULTILINE) == "".join(page.locator("#outcomes").all_inner_texts()).splitlines()
    )


@pytest.mark.thorough
def test_why_lists_the_step_that_matters_and_saves_it_as_a_variant(page: Page, address: str, tmp_path: Path) -> None:
    visit(page, own_scenario(address, tmp_path / "small.yaml", ONE_OF_TWO))
    click(page, "Why?")
    text = download(page, "Save these as variants", tmp_path / "variants.yaml").read_text()
    expect(page.locator("dialog > table td:first-child")).to_have_text(
        ["as written", "Faults and clients that the harm needs", re.compile("^without step cut.*2 seeds$")]
    )
    assert list(read_document(text)["variants"]) == ["without-step-cut"]


@pytest.mark.thorough
def test_glossary_terms_are_unique_and_link_to_lessons(page: Page, address: str) -> None:
    visit(page, f"{address}#view=partition")
    terms = page.evaluate(
        "async () => (await import('/static/course/glossary.js')).GLOSSARY.map(t => [t.name, t.lesson])"
    )
    assert len(dict(terms)) == len(terms)
    assert {lesson for _, lesson in terms if lesson} <= {known.name for known in known_scenarios() if known.is_lesson}
    page.locator("#stage text", has_text="high watermark").first.hover()
    expect(page.locator("#term")).to_contain_text("consumers may read up to it")
    page.keyboard.press("Escape")
    expect(page.locator("#term")).to_be_hidden()
    page.get_by_role("button", name="Save as scenario").focus()
    page.keyboard.press("Tab")
    expect(page.locator("#term")).to_contain_text("Lost record")


@pytest.mark.thorough
def test_markup_in_client_supplied_names_stays_text(page: Page, tmp_path: Path) -> None:
    odd = "<img src=x onerror=\"document.title='taken'\">'</script>\u2028&amp;"
    events = [
        NodeStarted(1, ("broker",)),
        PartitionMetadataApplied("orders", 0, 1, 0, 0, (1,), (1,), (), 1),
        PartitionRoleChanged("orders", 0, "leader", 0, 0, 0),
        RecordSent("orders", 0, odd, odd),
        BatchAppended("orders", 0, "leader", 0, 0, 0),
        ProduceAppended(odd, "orders", 0, 0, 1, 0, 1, transactional_id=odd),
        RecordAcknowledged("orders", 0, odd, 0),
        GroupStateChanged(odd, "Stable", 1, (odd,), odd),
        TransactionStateChanged(odd, "Ongoing", 1, 0),
    ]
    client = (RecordSent, RecordAcknowledged)
    trace = [Traced(1000 * at, odd if isinstance(one, client) else "b1", one) for at, one in enumerate(events)]
    open_trace(page, tmp_path / "odd.html", trace, odd)
    expect(page.locator("#run")).to_contain_text("<img src=x")
    page.locator("#stage .cell").first.click()
    for view in ("Partition", "Cluster", "Topic", "Group", "Transactions", "Records"):
        show(page, view)
        expect(page.locator("#stage")).to_contain_text("<img src=x")
        assert page.locator("img").count() == 0
    assert page.title() != "taken"


@pytest.mark.extended
def test_a_report_plays_its_run_without_a_server(page: Page, tmp_path: Path) -> None:
    (tmp_path / "loses.yaml").write_text(LOSES)
    assert run_in_process("run", "loses.yaml", "--report", "kept", directory=tmp_path).returncode == 0
    page.goto((tmp_path / "kept" / "report.html").as_uri())
    click(page, "Watch from just before")
    expect(page.locator("#clock")).to_have_text(re.compile(r"^[01]\.\d*[1-9]"))  # before the loss
    page.locator("#timeline .sign.cut").first.click()
    expect(page.locator("#step")).to_contain_text("truncates")
    page.reload()
    expect(page.locator("#step")).to_contain_text("truncates")
    click(page, "Result")
    expect(page.locator("#commands")).to_contain_text("fencepost run loses.yaml")


@pytest.mark.extended
def test_exported_course_works_without_a_server(page: Page, tmp_path: Path) -> None:
    (tmp_path / "own.yaml").write_text(LOSES + LESSON + VARIANT)
    command = [sys.executable, "-m", "fencepost", "export", "course", "own.yaml", "--only", "none"]
    subprocess.run(command, cwd=tmp_path, check=True, capture_output=True, timeout=120)
    page.goto((tmp_path / "course" / "index.html").as_uri())
    page.get_by_role("link", name="Start: own").click()
    take_lesson(page)
    page.reload()
    expect(page.locator("#progress")).to_have_text("1 of 1 completed, 0 correct")

    page.goto(f"{(tmp_path / 'course' / 'index.html').as_uri()}?scenario=own")
    page.locator("#guide").get_by_role("button").click()  # the only variant
    expect(page.locator("#results tbody tr")).to_have_count(2)
    expect(page.locator("#selected-run")).to_contain_text(re.compile(r"No record was lost|None of \d+"))


@contextmanager
def started_by_hand() -> Iterator[None]:
    """Start a cluster with `fencepost up`, which does not trace until a page connects."""
    options = ["--controllers", "1", "--port", "0", "--profile", "fast", "--topic", "orders:1:3", "--rm"]
    subprocess.run([sys.executable, "-m", "fencepost", "up", "-d", "--name", "by-hand", *options], check=True)
    try:
        yield
    finally:
        assert run_in_process("down", "--name", "by-hand").returncode == 0


@pytest.mark.thorough
def test_running_cluster_can_be_broken_and_healed_from_the_page(
    page: Page, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    with started_by_hand():
        (name,) = [entry.name for entry in tmp_path.iterdir()]
        with served(tmp_path, "--cluster", name) as printed:
            page.goto(printed)
            expect(page.locator("nav [aria-pressed=true]")).to_have_text("Overview")
            show(page, "Cluster")
            expect(page.locator("#headline")).to_contain_text("All 3 brokers are running")
            click(page, "Pause")
            page.reload()  # must be live again
            page.locator("[data-target=b2]").click()
            page.get_by_role("menuitem", name="Kill the process dies").click()
            expect(page.locator("#headline")).to_contain_text("b2 is down: 1 partition is under-replicated")
            click(page, "Break something")
            page.get_by_role("menuitem", name="Heal all").click()
            expect(page.locator("#headline")).to_contain_text("All 3 brokers are running")
            expect(page.locator("#detail")).not_to_contain_text("Active fault")
            download(page, "Save as scenario", tmp_path / "by-hand.yaml")
    (step,) = yaml.safe_load((tmp_path / "by-hand.yaml").read_text())["steps"]
    assert step["kill"] == "b2" and "for" in step
    assert run_in_process("run", "by-hand.yaml", "--no-report", directory=tmp_path).returncode == 0


@pytest.mark.thorough
def test_live_view_shows_external_clients_records_and_lag(
    page: Page, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    with fencepost.Cluster(brokers=1, profile="steady", config={"offsets.topic.num.partitions": 1}) as cluster:
        (name,) = [entry.name for entry in tmp_path.iterdir()]
        with served(tmp_path, "--cluster", name) as printed:
            page.goto(printed)
            expect(page.locator("#headline")).to_have_text("The cluster has no topics yet.")
            show(page, "Cluster")
            cluster.create_topic("orders", 1)
            producer = Producer(
                {"bootstrap.servers": cluster.bootstrap, "client.id": "shop", "enable.idempotence": True}
            )
            for number in range(5):
                producer.produce("orders", f"<i>order {number}</i>".encode(), headers={"source": b"web"})
            producer.flush()
            config = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
            with closing(Consumer({"bootstrap.servers": cluster.bootstrap, **config})) as consumer:
                consumer.subscribe(["orders"])
                consumer.commit(consumer.poll(120), asynchronous=False)
                expect(page.locator(".clients tr", has_text="shop")).to_contain_text("producer, acks=all")
                show(page, "Group")
                expect(page.locator("#headline")).to_have_text("rdkafka reads 1 partition, with a lag of 4 records.")
            show(page, "Topic")
            page.get_by_text("<i>order 4</i>").click()
            expect(page.get_by_label("Selected record")).to_contain_text("Header source: web")
            click(page, "Send a record")
            page.get_by_label("Value", exact=True).fill("typed by hand")
            click(page, "Send")
            expect(page.locator(".messages")).to_contain_text("typed by hand")
            page.get_by_role("searchbox").fill("order 2")
            expect(page.locator("#paging")).to_contain_text("1 match in all 6 records.")
            expect(page.get_by_label("Offset 2 of orders-0")).to_be_visible()
