"""The report's timelines, charts and diagrams, computed from small hand-written histories."""

from __future__ import annotations

from unittest.mock import patch

from msgspec.structs import replace

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.report.html.chart_page import client_panel, metric_charts
from fencepost.analysis.report.html.client_points import ClientPointFold, ClientPoints
from fencepost.analysis.report.html.fault_bands import fault_bands
from fencepost.analysis.report.html.lamport import DiagramFocus, draw_second
from fencepost.analysis.report.html.lamport_page import place_diagram
from fencepost.analysis.report.html.page import Leaderless, leaderless
from fencepost.analysis.report.html.replay import ReplayFold
from fencepost.analysis.report.html.snapshots import PartitionSnapshot
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.run_clock import RunClock
from fencepost.analysis.report.time_axis import TimeAxis
from fencepost.analysis.views.frames import model_for_frames
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import probe_name
from fencepost.base.trace.events import (
    BatchAppended,
    FollowerProgressed,
    HighWatermarkAdvanced,
    LogTruncated,
    NodeFaulted,
    NodeStarted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    PhaseBegan,
    RecordAcknowledged,
    RecordSent,
    StepEnded,
    StepFired,
    Traced,
    TraceEvent,
)

ORDERS = TopicPartition("orders", 0)
EMPTY_RESULT = RunResult("", None, "sim", 1, "as-expected", (), 0, 0, 0, 0, 0, 0, 0, 0.0, "", "")


def at(seconds: float, node: str, event: TraceEvent) -> Traced:
    return Traced(round(seconds * 1e6), node, event)


def metadata(leader: int, epoch: int, isr: tuple[int, ...]) -> PartitionMetadataApplied:
    return PartitionMetadataApplied("orders", 0, leader, epoch, epoch, (1, 2), isr, (), epoch)


HISTORY = [
    at(0, "b1", NodeStarted(1, ("broker",))),
    at(0, "b2", NodeStarted(2, ("broker",))),
    at(0.5, "b1", metadata(1, 0, (1, 2))),
    at(0.5, "b1", PartitionRoleChanged("orders", 0, "leader", 0, 0, 0)),
    at(0.5, "b2", PartitionRoleChanged("orders", 0, "follower", 0, 0, 0)),
    at(1, "lab", PhaseBegan("faults")),
    at(1.100, "p1", RecordSent("orders", 0, "p1-0")),
    at(1.101, "b1", BatchAppended("orders", 0, "leader", 0, 0, 0)),
    at(1.102, "b2", BatchAppended("orders", 0, "follower", 0, 0, 0)),
    at(1.103, "b1", FollowerProgressed("orders", 0, 2, 1, 0)),
    at(1.104, "b1", HighWatermarkAdvanced("orders", 0, "leader", 1, 0)),
    at(1.105, "p1", RecordAcknowledged("orders", 0, "p1-0", 0)),
    at(1.200, "p1", RecordSent("orders", 0, "p1-1")),
    at(1.201, "b1", BatchAppended("orders", 0, "leader", 1, 1, 0)),
    at(1.203, "p1", RecordAcknowledged("orders", 0, "p1-1", 1)),
    at(2, "lab", StepFired("crash", "kill", ("b1",))),
    at(2, "lab", NodeFaulted("b1", "killed")),
    at(5, "b2", metadata(2, 1, (2,))),
    at(5, "b2", PartitionRoleChanged("orders", 0, "leader", 1, 1, 0)),
    at(5.5, "b2", BatchAppended("orders", 0, "leader", 1, 1, 1)),
    at(8, "lab", NodeFaulted("b1", "started")),
    at(8, "lab", StepEnded("crash", "healed")),
    at(9, "b1", LogTruncated("orders", 0, 2, 1, 1)),
    at(9.1, "b1", BatchAppended("orders", 0, "follower", 1, 1, 1)),
    at(11, "lab", PhaseBegan("heal")),
    at(12, "lab", PhaseBegan("end")),
]
CLOCK = RunClock.of(HISTORY)
NAMES = {1: "b1", 2: "b2"}


def test_rate_axis_is_not_scaled_to_a_burst() -> None:
    busy = ClientPoints("p1", sent=1, acked_per_second={0: 50, 1: 50, 2: 500, 3: 50, 5: 50})
    panel = client_panel(busy, TimeAxis(6.0))
    assert (panel.rate_max, panel.rate_top) == (500, 100)
    assert panel.rate == "M0 100V50.0H166.7V50.0H333.3V0.0H500.0V50.0H666.7V100.0H833.3V50.0H1000.0V100Z"


def test_a_fault_lasts_until_it_is_healed() -> None:
    (band,) = fault_bands(HISTORY, CLOCK, {"crash": "why"})
    assert (band.begin_s, band.end_s, band.targets, band.note) == (1.0, 7.0, ("b1",), "why")
    unhealed = [traced for traced in HISTORY if not isinstance(traced.event, StepEnded)]
    assert fault_bands(unhealed, CLOCK, {})[0].end_s == 10.0, "the run's final heal should end the fault"


def modelled(history: list[Traced]) -> ClusterState:
    model = ClusterState()
    for traced in history:
        model.apply(traced)
    return model


def test_partition_is_leaderless_from_crash_to_next_election() -> None:
    model = modelled(HISTORY)
    assert leaderless(model.leader_gaps.gaps, CLOCK, ["orders"]) == (Leaderless("orders-0", 1.0, 4.0),)
    assert leaderless(model.leader_gaps.gaps, CLOCK, ["payments"]) == ()


def test_partitions_without_a_leader_at_the_same_time_count_once() -> None:
    others = [PartitionMetadataApplied(topic, 0, 1, 0, 0, (1, 2), (1, 2), (), 0) for topic in ("more", "__offsets")]
    elected = PartitionMetadataApplied("more", 0, 2, 1, 1, (1, 2), (2,), (), 2)
    more = [*(at(0.5, "b1", one) for one in others), at(6, "b2", elected)]
    gaps = modelled(sorted([*HISTORY, *more], key=lambda traced: traced.time_us)).leader_gaps
    assert gaps.total_us(7_000_000) == 4_000_000, "from the crash to the last election; __offsets still has no leader"


def client_points(history, clock):
    clients = Clients()
    fold = ClientPointFold(clients)
    clients.follow(history)
    return fold.points(clock)


def test_latency_is_from_sending_to_acknowledgement() -> None:
    (client,) = client_points(HISTORY, CLOCK)
    assert [round(latency, 3) for _, latency in client.latencies] == [5.0, 3.0]
    assert client.acked_per_second == {0: 2}
    panel = client_panel(client, TimeAxis(CLOCK.end_s))
    assert panel.latency.count("M") == 2
    assert "p50 5 ms" in panel.summary


def test_probe_is_not_among_a_clients_points() -> None:
    probes = [
        Traced(traced.time_us, traced.node, replace(traced.event, value=probe_name(traced.event.value)))
        for traced in HISTORY
        if isinstance(traced.event, RecordSent | RecordAcknowledged)
    ]
    assert probes and client_points(probes, CLOCK) == ()


def snapshots_of(history: list[Traced]) -> dict[str, PartitionSnapshot]:
    """Return the snapshots by caption. A trace that is too long to replay must give the same ones."""

    def taken():
        model = model_for_frames({})
        fold = ReplayFold(model, {}, [ORDERS], iter(()))
        for traced in history:
            model.apply(traced)
        return fold.finish(EMPTY_RESULT, [ORDERS], CLOCK).snapshots[ORDERS]

    snapshots = taken()
    with patch("fencepost.analysis.report.html.replay.PLAYED_EVENTS_MAX", 0):
        assert taken() == snapshots
    return {caption: one for one in snapshots for caption in one.captions}


def test_snapshots_show_what_a_returning_leader_truncated() -> None:
    taken = snapshots_of(HISTORY)
    assert [taken["b1 killed"].state[f"replica/orders-0/{node}/end"] for node in ("b1", "b2")] == [2, 1]
    truncated, end = taken["b1 truncates 1"].state, taken["end of the run"].state
    assert (truncated["replica/orders-0/b1/cut"], truncated["replica/orders-0/b1/end"]) == ([1, 2, 0, "truncation"], 1)
    assert end["replica/orders-0/b1/epochs"] == [[0, 0], [1, 1]]
    assert "replica/orders-0/b1/cut" not in end


def test_a_power_loss_is_shown_when_the_replica_restarts() -> None:
    history = [*HISTORY[:-2], at(9.5, "b2", PartitionRoleChanged("orders", 0, "leader", 2, 0, 0)), *HISTORY[-2:]]
    assert "b2 restarts without 0–1" in snapshots_of(history)


def test_metric_is_charted_if_it_changes_with_gaps_where_missing() -> None:
    rows = [(at_s, {"OfflinePartitionsCount": value, "LeaderCount": 1}) for at_s, value in enumerate((0, 2, None, 0))]
    (chart,) = metric_charts(rows, TimeAxis(4))
    assert (chart.name, chart.peak, chart.line) == ("OfflinePartitionsCount", 2, "M0 100H250V0H500M750 100H1000")


def test_diagram_connects_causally_related_events() -> None:
    subject = DiagramFocus(1_105_000, ORDERS, 0, "p1-0")
    diagram = draw_second(HISTORY, CLOCK, subject, ["p1"], NAMES)
    observed = [(row.lane, row.title) for row in diagram.rows]
    messages = [(observed[arrow.source], observed[arrow.target]) for arrow in diagram.arrows]
    assert messages == [
        (("p1", "sends p1-0"), ("b1", "appends orders-0@0")),
        (("b1", "appends orders-0@0"), ("b2", "replicates orders-0@0")),
        (("b2", "replicates orders-0@0"), ("b1", "gets a Fetch from b2 for orders-0@1")),
        (("b1", "advances the high watermark of orders-0 to 1"), ("p1", "gets the acknowledgement for orders-0@0")),
    ]
    assert diagram.lanes == ("p1", "b1", "b2")


def test_diagram_follows_lost_record_to_truncation_and_ignores_reused_offset() -> None:
    diagram = draw_second(HISTORY, CLOCK, DiagramFocus(1_203_000, ORDERS, 1, "p1-1"), ["p1"], NAMES)
    observed = [(row.lane, row.title) for row in diagram.rows]
    assert ("b1", "truncates orders-0@1") in observed
    messages = [(observed[arrow.source], observed[arrow.target]) for arrow in diagram.arrows]
    assert (("p1", "sends p1-1"), ("b1", "appends orders-0@1")) in messages
    successor = next(index for index, row in enumerate(diagram.rows) if row.lane == "b2" and "appends" in row.title)
    assert all(arrow.target != successor for arrow in diagram.arrows), "another record was given that offset"


def test_diagram_ignores_events_of_other_partitions() -> None:
    elsewhere = [
        at(5.2, "b2", PartitionRoleChanged("orders", 1, "leader", 7, 1, 0)),
        at(5.3, "b1", LogTruncated("orders", 1, 9, 0, 7)),
    ]
    history = sorted([*HISTORY, *elsewhere], key=lambda traced: traced.time_us)
    subject = DiagramFocus(1_203_000, ORDERS, 1, "p1-1")
    assert draw_second(history, CLOCK, subject, ["p1"], NAMES) == draw_second(HISTORY, CLOCK, subject, ["p1"], NAMES)


def test_empty_diagram_has_zero_size() -> None:
    diagram = draw_second([], RunClock(0, 0, 0), DiagramFocus(0), [], {})
    assert place_diagram(diagram, "nothing", "").height == 0
