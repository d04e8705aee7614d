"""The terminal draws what was measured on one axis, fits a screen, and claims nothing else."""

import io
import re
from dataclasses import replace

import pytest
from tests.analysis.report.lane_runs import REPLAY, crash, delay, row
from tests.scenario.study.sweep_runs import variants_of

from fencepost.analysis.account.link import Account, Link
from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.figures.definitions import LOST
from fencepost.analysis.report.harm import harms
from fencepost.analysis.report.html.lane_chart import lane_chart
from fencepost.analysis.report.lanes import lane_lines
from fencepost.analysis.report.terminal import closing_line, counts_line
from fencepost.analysis.report.timeline import Interruption, LeaderChange, StateLane, StepLane, Timeline
from fencepost.base.columns import columns_of
from fencepost.cli.runs.screen import shown
from fencepost.scenario.study.formats.terminal import answer_lines


def result_with(*delays, steps=(), states=(), **fields):
    return replace(crash(), delays=delays, timeline=Timeline(10.0, tuple(steps), tuple(states)), **fields)


@pytest.mark.thorough
def test_step_partition_and_client_line_up():
    step, partition, client = (row(crash(), label) for label in ("crash", "orders-0", "shop writes"))
    assert step.index("━") == partition.index("░") < client.index("▂") < step.rindex("━")
    assert len(set(re.findall(r"b\d", partition))) == 2
    assert client.endswith(f"{crash().delays[0].longest_s:.1f} s")


@pytest.mark.thorough
def test_ordinary_result_fits_a_screen_and_offers_the_experiment():
    lines = terminal_text(crash()).splitlines()
    assert len(lines) <= 22 and max(map(len, lines)) <= 80
    assert lines[-2:] == ["  why:    fencepost run a.yaml --seed 1 --why", f"  replay: {REPLAY}"]
    assert not re.search("affected|recovered|because", terminal_text(crash(), verbose=True).replace("✔ recovered", ""))


@pytest.mark.parametrize("fields", [{"target": "local"}, {"delays": (), "outages": (), "clients": ()}])
def test_experiment_is_offered_only_for_a_simulated_run_with_harm(fields):
    assert "why:" not in terminal_text(replace(crash(), **fields))


def test_each_length_of_wait_and_a_failure_has_its_mark():
    client = delay(waits=(0.99, 1, 3, 10, 30, None, None, 0, 0, 0), failed=(0,) * 8 + (2, 0))
    marks = row(result_with(client), "shop writes").removeprefix("  shop writes  ")
    assert re.sub(r"(.)\1+", r"\1", marks).startswith("·▂▄▆█ ·x· 30 s 2")


def test_crowded_result_keeps_its_width_and_hides_no_wait_or_failure():
    clients = [delay("c" * 60 + str(n), [0.1] * n + [40 - n] + [0.1] * (9 - n), [n == 9] * 10) for n in range(10)]
    steps = [StepLane("s" * 50 + str(n), "kill " + "b" * 90, ((n, n + 1),)) for n in range(10)]
    states = [StateLane(f"t{n}-0", (Interruption(n, n + 1, "unreadable"),), f"t{n}") for n in range(10)]
    result = result_with(*clients, steps=steps, states=states)
    lines = lane_lines(result)
    assert len(lines) <= 16 and max(map(len, lines)) <= 80
    assert re.search(r"\+5 write .*x.* 36 s +10$", lines[13])
    assert len(lane_lines(result, verbose=True)) > 30


def test_name_of_a_leader_does_not_cover_a_short_time_without_one():
    leaders = LeaderChange(0, "b1", 3, 3), LeaderChange(5.05, "b2", 2, 3)
    lane = StateLane("orders-0", (Interruption(5.0, 5.05, "unreadable"),), "orders", leaders)
    assert re.search("b1─+░b2╌+", row(result_with(states=[lane]), "orders-0"))


def test_lane_says_when_only_brokers_times_or_no_acknowledgements_are_known():
    result = result_with(delay("own", source="brokers"), delay("agent", (None,) * 10, records=50, arrived=20))
    text = " ".join(terminal_text(result).split())
    assert "own writes*" in text and "* only the brokers' times are known" in text
    assert "20 of 50 records that agent sent with acks=0 arrived." in text and "acknowledged records" not in text


def test_report_draws_the_values_of_the_terminal():
    chart = lane_chart(crash())
    assert [lane.name for lane in (*chart.boxes, *chart.clients)] == ["crash", "orders-0", "shop"]
    assert row(crash(), "orders-0").endswith(chart.boxes[1].longest)
    assert row(crash(), "shop writes").endswith(chart.clients[0].curves[0].longest)


@pytest.mark.parametrize(("encoding", "is_ascii"), [("ascii", True), ("latin-1", True), ("utf-8", False)])
def test_output_without_the_marks_gets_ascii_in_the_same_columns(monkeypatch, encoding, is_ascii):
    text = terminal_text(crash())
    monkeypatch.setattr("sys.stdout", io.TextIOWrapper(io.BytesIO(), encoding))
    assert shown(text).isascii() == is_ascii
    assert list(map(len, shown(text).splitlines())) == list(map(len, text.splitlines()))


@pytest.mark.parametrize(
    ("term", "encoding", "is_ascii"), [("dumb", "UTF-8", True), ("xterm", "ascii", True), ("xterm", "UTF-8", False)]
)
def test_terminal_gets_ascii_if_it_is_dumb_or_its_locale_lacks_the_marks(monkeypatch, term, encoding, is_ascii):
    text, terminal = terminal_text(crash()), io.StringIO()
    terminal.isatty = lambda: True
    monkeypatch.setattr("sys.stdout", terminal)
    monkeypatch.setattr("locale.getencoding", lambda: encoding)
    monkeypatch.setenv("TERM", term)
    assert shown(text).isascii() == is_ascii


def test_changes_of_a_variant_take_one_line():
    result = replace(crash(), changes=tuple(f"clients/w{n}/config/group.instance.id=w{n}" for n in range(9)))
    lines = terminal_text(result).splitlines()
    assert lines[2].endswith("… (9 changes)") and lines[3] == f"  {counts_line(result)}"


def test_run_that_lost_records_is_not_only_a_pass():
    assert closing_line([replace(crash(), lost=4)]) == "PASS: 3 checks hold. 4 of 60 acknowledged records were lost."
    assert closing_line([crash(), replace(crash(), lost=4)]).endswith("expected. 1 of them lost or skipped records.")


def variant(acks, *delays, **fields):
    changes = () if acks == "all" else (f"clients/shop/acks={acks}",)
    name = None if acks == "all" else f"acks-{acks}"
    return result_with(*delays, variant=name, changes=changes, varied=(("clients/shop/acks", acks),), **fields)


def compare(results):
    return variants_of(results).answer


def test_comparison_names_the_setting_that_differs():
    text = "\n".join(answer_lines(compare([variant("all", delay()), variant("1", delay(), lost=4)])))
    assert "acks=all lost no record. acks=1 lost 4 records." in text.splitlines()
    assert text.count("as written") == 1, "there is one table"


def test_comparison_states_both_sides_of_a_trade_off():
    headline = compare([variant("all", delay(waits=[20] * 10)), variant("1", delay(), lost=4)]).findings.heading
    assert headline[1].startswith("With acks=all, sends of shop waited up to 20 s.")


def test_variants_with_several_differences_keep_their_names():
    other = replace(variant("1", delay()), changes=("clients/shop/acks=1", "duration=9s"))
    (sentence,) = compare([variant("all", delay()), replace(other, lost=4)]).findings.heading
    assert sentence == "The scenario as written lost no record. Variant acks-1 lost 4 records."


def test_longest_wait_leads_the_summary():
    result = result_with(delay(waits=[9] * 10), delay("billing", [25] * 10, kind="group"))
    assert harms(result) == ["Records waited up to 25 s for group billing.", "Sends of shop waited up to 9.0 s."]


def test_wide_characters_in_a_name_keep_the_lanes_aligned():
    _, wide, narrow, _ = lane_lines(result_with(delay("注文" * 9, [5] * 10), delay(waits=[20] * 10)))
    assert columns_of(wide) == columns_of(narrow)


def test_comparison_states_harm_that_all_variants_share():
    failing = delay(failed=[1] * 10)
    comparison = compare([variant("all", failing, failed=10), variant("1", failing, failed=10)])
    assert comparison.findings.heading == ["No run lost an acknowledged record.", "Each run had 10 failed sends."]
    assert "failed" in [figure.name for figure in comparison.table.columns]


def test_comparison_does_not_deny_a_loss_that_is_unknown():
    undecided = variant("1", delay(), topics=(replace(crash().topics[0], lost=None),))
    comparison = compare([variant("all", delay()), undecided])
    assert [row.cell(LOST) for row in comparison.table.rows] == [
        "0",
        "?",
    ] and "not known" in comparison.findings.heading[0]


@pytest.mark.parametrize(("events", "has_quiet_lane"), [(2, True), (30, False)])
def test_only_a_long_result_omits_its_quiet_lanes(events, has_quiet_lane):
    links = tuple(Link("elected", time_s, "b1 becomes leader.") for time_s in range(events))
    clients = delay("slow", [81] * 10), delay("quick", [0.1] * 10)
    steps = [StepLane(f"s{n}", "kill b1", ((n, n + 1),)) for n in range(5)]
    result = result_with(*clients, steps=steps, accounts=(Account("What happened", links),))
    text = terminal_text(result)
    assert "slow writes" in text and text.count("becomes leader") == events
    assert ("quick writes" in text) == has_quiet_lane
    assert "quick writes" in terminal_text(result, verbose=True)


def test_wide_characters_count_twice_in_a_sentence():
    name = "請求処理グループ" * 3
    text = terminal_text(result_with(delay(name, [5] * 10)))
    assert name in text and max(map(columns_of, text.splitlines())) <= 80


def test_sends_of_a_producer_that_exited_early_are_not_waiting_at_the_end():
    assert harms(result_with(delay(waits=[3] + [None] * 9, pending=6)))[0].endswith(", and 6 had no outcome.")
    assert harms(result_with(delay(waits=[3] * 10, pending=6)))[0].endswith(", and 6 were still waiting at the end.")


def test_record_in_flight_at_the_end_is_no_backlog():
    assert harms(result_with(delay(waits=[3] * 10, pending=1, is_overdue=False)))[0].endswith("up to 3.0 s.")


@pytest.mark.parametrize(
    ("start_s", "problem", "note"),
    [(2, "unwritable", "worst of 4, 1 offline"), (6, "unreadable", "worst of 4"), (2, "unreadable", "")],
)
def test_shared_row_says_when_its_partitions_differ(start_s, problem, note):
    periods = [Interruption(2, 3, "unreadable"), *[Interruption(start_s, start_s + 1, problem)] * 3]
    states = [
        StateLane(f"t-{index}", (period,), "t", (LeaderChange(0, f"b{index}", 3, 3),))
        for index, period in enumerate(periods)
    ]
    assert lane_lines(result_with(states=states))[-1].partition("t-0 +3: ")[2] == note
