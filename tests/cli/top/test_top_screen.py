"""The frames of `fencepost top`, drawn from trace events through the folds of the web UI."""

from __future__ import annotations

import itertools
import re

import pytest
from rich.cells import cell_len
from tests.cli.top.screen_story import Story

from fencepost.analysis.views.frames import Frames
from fencepost.base.trace import events, gaps
from fencepost.cli.fault_text import targets_text
from fencepost.cli.top.keyboard import KeyDecoder
from fencepost.cli.top.keys import DOWN, LEFT, RIGHT, UP, Keys
from fencepost.cli.top.lines import plain
from fencepost.cli.top.replica_logs import partition_lines
from fencepost.cli.top.screen import Choices, worst_first

HOSTILE = "\x1b[2J\x1b]0;title\x07\x9b31m\u202e\r\n[bold]日本語"


def logs(*, hw, isr=("b1", "b2", "b3"), leader="b1", details=None, **replicas):
    """Draw orders-0. Each replica has its log end offset, or a mapping of its keys."""
    partition = {"leader": leader, "elected": leader, "epoch": 0, "replicas": list(replicas), "isr": isr, "min-isr": 2}
    partition["main"] = "b1"
    state = {f"partition/orders-0/{key}": value for key, value in partition.items()}
    for node, given in replicas.items():
        keys = {} if given is None else {"role": "follower", "start": 0, "hw": hw}
        keys |= {"end": given} if isinstance(given, int) else given or {}
        state |= {f"replica/orders-0/{node}/{key}": value for key, value in keys.items()}
    return [plain(line) for line in partition_lines(state, "orders-0", 80, lesson_details=details)[1:]]


def test_cluster_is_not_called_healthy_while_an_internal_partition_is_under_replicated():
    story, problem = Story(), "1 internal partition is under-replicated"
    story.metadata(0, (1, 2), topic="__consumer_offsets")
    assert problem in story.screen()

    story.metadata(0, (1, 2, 3))
    story.metadata(1, (1, 2, 3))
    assert story.watch.state["topic/orders/headline"][0] == f"{problem}."
    assert not story.watch.state.get("topic/orders/calm")
    assert f"2 healthy; {problem}" in story.screen()

    story.metadata(0, (1, 2, 3), topic="__consumer_offsets")
    assert "internal" not in story.screen()
    assert story.watch.state["topic/orders/calm"]


def test_stopped_broker_leaves_the_headline_once_it_is_unregistered():
    story = Story()
    story.metadata(0, (1, 2, 3))
    story.emit("b4", events.NodeStarted(4, ("broker",), ""))
    story.emit("c1", events.BrokerStateChanged(4, 1, "fenced", 10))
    story.emit("lab", events.NodeFaulted("b4", "stopped"))
    assert "b4 is stopped" in story.watch.state["topic/orders/headline"][0]
    story.emit("c1", events.BrokerStateChanged(4, 1, "unregistered", 11))
    assert "b4" not in story.watch.state["topic/orders/headline"][0]


def test_equal_offsets_share_a_column_and_the_bar_is_the_high_watermark():
    assert logs(hw=141, isr=("b1", "b2"), b1=143, b2=141, b3=114) == [
        "  b1  leader     … 135 136 137 138 139 140│141 142",
        "  b2  follower   … 135 136 137 138 139 140│",
        "  b3  follower   … 112 113                │         out of sync, 29 behind",
    ]


def test_log_that_was_never_reported_is_not_drawn_as_empty():
    assert logs(hw=0, b1=0, b2=0, b3=None)[1:] == ["  b2  follower    │", "  b3  offline   has not reported its log"]


@pytest.mark.parametrize(("leader", "role"), [("b1", "deposed"), (None, "ex-leader")])
def test_former_leader_is_deposed_only_if_it_has_a_successor(leader, role):
    assert logs(hw=0, leader=leader, b1=0, b2={"role": "leader", "end": 0})[1].split()[:2] == ["b2", role]


@pytest.mark.parametrize(
    ("step", "text"),
    [
        ({"kill": "b1,b2,b3"}, "b1, b2, b3"),
        ({"slow": "b1 -> b2,b3"}, "b1 -> b2, b3"),
        ({"partition": ["b1", "b2,b3"]}, "b1 | b2, b3"),
    ],
)
def test_fault_is_described_with_its_direction_or_its_sides(step, text):
    assert targets_text({"verb": next(iter(step)), "targets": ["b1", "b2", "b3"], "step": step}) == text


def test_member_that_has_gone_is_not_listed_as_a_client():
    story = Story()
    member = {"client": "rdkafka", "role": "member", "partitions": ["orders-0"], "acks": "", "group": "billing"}
    story.watch.state["connected"] = [{**member, "counters": [], "positions": {}, "problem": "disconnected"}]
    assert "No client is connected" in story.screen()


def test_deleted_and_compacted_offsets_are_not_drawn():
    compacted = {"end": 8, "start": 2, "compacted": {"from": 0, "end": 6, "kept": [[3, 4]]}}
    assert logs(hw=8, isr=("b1",), b1=compacted) == ["  b1  leader           · 3 · · 6 7│"]


def test_high_watermark_before_the_visible_offsets_is_at_the_left_edge():
    assert logs(hw=5, isr=("b1",), b1=500)[0].startswith("  b1  leader    │… 492")


def test_lesson_keeps_the_high_watermark_and_the_log_end_in_view():
    for hw in range(1, 120):
        leader, follower = logs(hw=hw, details=["high-watermark"], b1=120, b2=hw)
        assert f"{hw - 1}│{hw:3}" in leader and leader.endswith("119")
        assert f"{hw - 1}│" in follower and follower.index("│") == leader.index("│")
    assert logs(hw=10, details=["high-watermark"], b1=61, b2=120)[0].endswith("up to 60")


@pytest.fixture(scope="module")
def large():
    story = Story()
    for partition in range(1000):
        story.metadata(partition, (1, 2, 3))
    story.metadata(700, (1, 2))
    story.metadata(900, (), leader=-1)
    story.watch.samples = [
        {"name": name, "role": "consumer", "state": "running", "topic": "orders", "acks": None, "group": "billing"}
        for name in ("billing", *(f"billing-{number}" for number in range(2, 30)))
    ]
    return story


@pytest.mark.thorough
def test_thousand_partitions_are_summarized_by_the_worst(large):
    screen = large.screen()
    assert screen.splitlines()[2].startswith("orders-900 has no leader")
    assert "1,000 partitions: 1 offline, 1 under-replicated, 998 healthy" in screen
    assert "b1 leads orders-700; b3 is not in sync." in screen


@pytest.mark.thorough
@pytest.mark.parametrize(("width", "height"), [(80, 24), (200, 60), (50, 12), (20, 4), (1, 1)])
def test_frame_fits_the_terminal_and_has_the_headline(large, width, height):
    footer = Keys(large.watch, Choices(), lambda: None).footer(width)
    lines = large.screen(width, height, footer=footer).splitlines()
    assert len(lines) <= height and max(map(cell_len, lines)) <= width
    assert width < 20 or any(line.startswith("orders-900 has no") for line in lines)


@pytest.mark.thorough
def test_selected_client_is_visible_in_a_long_list(large):
    assert "> billing-27" in large.screen(selected="billing-27")


def test_names_and_records_cannot_emit_control_sequences():
    story = Story()
    story.metadata(0, (1, 2, 3))
    story.emit("b1", events.BatchAppended("orders", 0, "leader", 0, 0, 0))
    story.watch.add({"records": [("orders-0", 0, 1, 0, "", "batch", {"value": HOSTILE})]})
    consumer = {"role": "consumer", "state": "running", "topic": "t", "acks": None}
    story.watch.samples = [{**consumer, "name": HOSTILE, "group": HOSTILE}]
    story.emit("lab", events.StepFired("f1", "isolate", (HOSTILE,)))
    screen = story.screen(200)
    assert screen.replace("\n", "").isprintable() and screen.count("\\x1b[2J") >= 4
    assert "[bold]日本語" in screen


def test_two_clients_with_one_id_have_their_own_lines_and_rates():
    story = Story()
    writer = {"client": "rdkafka", "role": "producer", "partitions": ["orders-0"], "acks": "1", "group": ""}
    story.watch.state["connected"] = [{**writer, "counters": [key], "positions": {}, "problem": ""} for key in "ab"]
    story.watch.count_records(0.0)
    assert story.screen().count("?/s") == 2
    story.watch.state |= {"a": 8, "b": 40}
    story.watch.count_records(4.0)
    assert [line.split()[-1] for line in story.screen().splitlines() if "rdkafka" in line] == ["2/s", "10/s"]


def test_producer_with_acks_0_has_a_rate_although_nothing_is_acknowledged():
    story = Story()
    writer = {"client": "rdkafka", "role": "producer", "partitions": ["orders-0"], "acks": "0", "group": ""}
    story.watch.state["connected"] = [{**writer, "counters": ["a"], "positions": {}, "problem": ""}]
    story.watch.count_records(0.0)
    story.watch.state |= {"a": 8}
    story.watch.count_records(4.0)
    assert [line.split()[-1] for line in story.screen().splitlines() if "rdkafka" in line] == ["2/s"]


def test_lost_quorum_is_stated():
    story = Story()
    story.metadata(0, (1, 2, 3))
    assert "No controller is active" not in story.screen()
    story.emit("lab", events.NodeFaulted("c1", "paused"))
    assert "No controller is active" in story.screen()


def test_cluster_without_running_nodes_is_not_said_to_have_no_topics():
    story = Story()
    assert "The cluster has no topics." in story.screen()
    story.emit("lab", *(events.NodeFaulted(node, "killed") for node in ("c1", "b1", "b2", "b3")))
    assert "topics cannot be seen" in story.screen() and "has no topics" not in story.screen()


def test_letters_of_an_escape_sequence_are_not_commands():
    assert KeyDecoder().keys("\x1b[Ak\x1bOB\x1b[1;5s\x1bk\x1b") == [UP, "k", DOWN]


def test_pasted_text_is_ignored_wherever_a_read_splits_it():
    typed = "\x1b[200~docker kill\nk\x1b[A\x1b[201~"
    for split in range(len(typed)):
        decoder = KeyDecoder()
        assert [key for part in (typed[:split], typed[split:], "h") for key in decoder.keys(part)] == ["h"]


def test_text_that_a_terminal_pastes_without_brackets_is_ignored():
    assert KeyDecoder().keys("docker volume rm junk") == KeyDecoder().keys("ls\n") == []


def test_escape_key_does_not_swallow_the_next_key():
    decoder = KeyDecoder()
    assert decoder.keys("\x1b") + decoder.keys("q") == ["q"]


@pytest.mark.thorough
def test_bar_separates_committed_records_in_every_row():
    for watermark, end in itertools.product(range(100, 131), repeat=2):
        for row in logs(hw=watermark, b1=watermark, b2=end, b3=130):
            before, after = (map(int, re.findall(r"\b\d{2,3}\b", part)) for part in row.split("│"))
            assert max(before, default=0) < watermark <= min(after, default=watermark), row


@pytest.mark.thorough
def test_describing_only_the_shown_partitions_draws_the_same_screen():
    early, late = Story(), Story()
    for partition in range(60):
        early.metadata(partition, (1, 2, 3) if partition < 30 else (1, 2))
        early.emit("b1", events.PartitionRoleChanged("orders", partition, "leader", 0, 0, 0, 0))
    late.frames = Frames()
    late.frames.load(early.trace)
    late.watch.state, late.watch.events = late.frames.state, early.watch.events
    late.watch.shown = lambda state: worst_first(state, Choices())[:24]
    late.watch.describe = late.frames.partitions.describe
    late.watch.describe_shown()
    assert late.screen() == early.screen() and "partition/orders-0/headline" not in late.watch.state

    early.trace.clear()
    for partition in range(30, 60):
        early.metadata(partition, (1, 2, 3))
    late.frames.take(early.trace)
    late.watch.describe_shown()
    assert late.screen() == early.screen() and "60 healthy" in late.screen()


def test_unreachable_nodes_are_not_called_stopped_and_recover_when_they_respond():
    story, nodes = Story(), ("c1", "b1", "b2", "b3")
    story.metadata(0, (1, 2, 3))
    story.emit("lab", *(gaps.TraceInterrupted(node, "it does not respond") for node in nodes))
    assert "No node can be reached" in story.screen()
    assert "is running" not in story.screen()
    story.emit("lab", *(gaps.TraceResumed(node, has_gap=False) for node in nodes))
    assert "can be reached" not in story.screen()
    assert {story.frames.state[f"node/{node}/state"] for node in nodes} == {"running"}


def test_keys_move_from_the_worst_partition_to_its_neighbors_and_to_the_next_topic():
    story, choices = Story(), Choices()
    story.metadata(0, (1, 2, 3))
    story.metadata(1, (1,))
    story.metadata(0, (1, 2, 3), topic="payments")
    keys, shown = Keys(story.watch, choices, lambda: None), []
    for key in (LEFT, "t", RIGHT, "w"):
        keys.press(key)
        shown.append(worst_first(story.watch.state, choices)[0])
    assert shown == ["orders-0", "payments-0", "orders-0", "orders-1"]
