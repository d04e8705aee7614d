"""Conditions on clients that only the brokers observe, and on metrics."""

from __future__ import annotations

import gc
from dataclasses import replace
from random import Random
from typing import Any

import pytest

from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.metrics.prometheus import prometheus_text
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition
from fencepost.base.trace import clients, events, groups
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.lab.selectors import SelectorError
from fencepost.scenario.language.conditions.expressions import Scope, Vocabulary, parse_expression

ORDERS = ("orders", 0)
WORDS = Vocabulary(("b1", "b2"), ("p1",), {"orders": 1}, any_client=True)


class History:
    """Two brokers, of which b1 leads, and the client `app`."""

    def __init__(self) -> None:
        self.state = ClusterState(clients=["p1"])
        self.model = TraceModel(self.state, keeps_details=False, follows_reads=False)
        self.ledger = self.model.ledger
        for number in (1, 2):
            self.add(f"b{number}", events.NodeStarted(number, ("broker",)), events.NodeConfigured(()))
        self.elect(1, epoch=0, end=0)

    def add(self, node: str, *happened: events.TraceEvent) -> None:
        for event in happened:
            traced = events.Traced(self.state.now_us + 1000, node, event)
            self.model.apply(traced)

    def elect(self, leader: int, epoch: int, end: int) -> None:
        metadata = events.PartitionMetadataApplied(*ORDERS, leader, epoch, epoch, (1, 2), (leader,), (), epoch)
        self.add(f"b{leader}", metadata, events.PartitionRoleChanged(*ORDERS, "leader", epoch, end, 0))

    def append(self, offset: int, count: int, epoch: int = 0, client: str = "app", **fields: Any) -> None:
        batch = clients.ProduceAppended(client, *ORDERS, offset, count, epoch, 1, offset + 1, **fields)
        self.add(f"b{epoch + 1}", events.BatchAppended(*ORDERS, "leader", offset, offset + count - 1, epoch), batch)

    def produce(self, offset: int, count: int, epoch: int = 0, client: str = "app", **fields: Any) -> None:
        self.append(offset, count, epoch, client, **fields)
        committed = events.HighWatermarkAdvanced(*ORDERS, "leader", offset + count, epoch)
        self.add(
            f"b{epoch + 1}", committed, clients.ProduceCompleted(client, *ORDERS, offset, count, epoch, 1, offset + 1)
        )

    def reject(self, count: int, first_timestamp: int) -> None:
        batch = clients.ProduceCompleted("app", *ORDERS, -1, count, -1, 1, error="NOT_ENOUGH_REPLICAS")
        failed = clients.RequestFailed("app", "Produce", batch.error)
        self.add("b1", replace(batch, first_timestamp=first_timestamp), failed)

    def read(self, *texts: str) -> list[Any]:
        scope = Scope(
            self.state,
            {},
            self.state.now_us,
            acknowledgements=self.ledger.acknowledgements,
            clients=self.ledger.clients,
        )
        return [parse_expression(text, WORDS).terms[0].read(scope) for text in texts]


@pytest.fixture
def history() -> History:
    return History()


def test_workload_and_final_probe_are_not_counted_twice(history: History) -> None:
    history.add("p1", events.RecordSent(*ORDERS, "v"), events.RecordAcknowledged(*ORDERS, "v", 0))
    history.produce(0, 1, client="p1")
    history.produce(1, 5)
    history.add("lab", events.PhaseBegan("read-back"))
    history.produce(6, 1, client="probe")
    assert history.read("acked", "acked(p1)", "acked(app)", "batches(p1)") == [6, 1, 5, 1]


def test_unseen_client_has_no_values(history: History) -> None:
    assert history.read("failed(ap)", "errors(ap)", "latency(ap, p99)", "lost", "failed(p1)") == [None] * 4 + [0]


def test_a_name_covers_the_client_ids_of_its_program_or_host(history: History) -> None:
    history.produce(0, 2)
    history.add("b1", clients.ClientConnected("app", 1, "worker"), clients.ClientIdentified("billing", "app"))
    assert history.read("acked(billing)", "acked(worker)", "acked") == [2, 2, 2]


@pytest.mark.parametrize(
    "retries", [[(2, 10), (3, 20)], [(5, 10)], [(1, 10), (4, 11)]], ids=["same", "merged", "split"]
)
def test_rejected_records_are_failed_until_a_retry_succeeds(history: History, retries: list[tuple[int, int]]) -> None:
    for _ in range(3):
        history.reject(2, first_timestamp=10)
        history.reject(3, first_timestamp=20)
    history.produce(0, 4, first_timestamp=30)
    assert history.read("failed", "sent", "errors(app, NOT_ENOUGH_REPLICAS)", "errors(app, Fetch)") == [5, 9, 6, 0]
    for count, timestamp in retries:
        history.produce(history.read("leo(orders-0)")[0], count, first_timestamp=timestamp)
    assert history.read("failed", "sent", "acked") == [0, 9, 9]


def test_records_pending_on_a_killed_broker_are_unknown_and_acknowledged_once(history: History) -> None:
    history.append(0, 3)
    history.add("lab", events.NodeFaulted("b1", "killed"))
    assert history.read("unknown", "acked") == [3, 0]
    history.add("b2", *[clients.ProduceCompleted("app", *ORDERS, 0, 3, 0, -1, 1, duplicate=True)] * 2)
    assert history.read("unknown", "acked") == [0, 3]


@pytest.mark.parametrize("is_rejected", [False, True])
def test_original_request_handled_after_its_retry_is_counted_once(history: History, is_rejected: bool) -> None:
    history.elect(2, epoch=1, end=0)
    history.produce(0, 3, epoch=1, first_timestamp=10)
    if is_rejected:
        history.reject(3, first_timestamp=10)
    else:
        history.produce(0, 3, first_timestamp=10)
    assert history.read("sent", "acked", "failed", "lost") == [3, 3, 0, 0]
    history.produce(3, 2, first_timestamp=20)  # these were never retried
    assert history.read("acked", "lost") == [5, 2]


def test_loss_is_still_counted_after_offsets_are_reused_and_deleted(history: History) -> None:
    history.produce(0, 5)
    history.add("b2", events.BatchAppended(*ORDERS, "follower", 0, 1, 0))
    assert history.read("lost") == [0]
    history.add("lab", events.NodeFaulted("b1", "killed"))
    assert history.read("lost") == [None]
    history.elect(2, epoch=1, end=2)
    history.produce(2, 10, epoch=1)
    for start in (0, 3, 12):
        history.add("b2", events.LogStartMoved(*ORDERS, "leader", start))
        assert history.read("lost", "log-start(orders-0)") == [3, start]


def test_counts_reset_for_next_test_on_shared_cluster(history: History) -> None:
    history.produce(0, 5)
    history.add("lab", events.PhaseBegan("test"))
    assert history.read("acked", "failed(app)", "lost", "metric(MessagesInPerSec)") == [0, None, None, 0]
    history.produce(5, 1)
    assert history.read("acked(app)", "lost") == [1, 0]


def test_group_lag_counts_only_committed_transactions_and_survives_failover(history: History) -> None:
    history.produce(0, 10)
    history.add("b2", events.BatchAppended(*ORDERS, "follower", 0, 9, 0))
    history.add(
        "b2", groups.TxnOffsetResolved("g", *ORDERS, 4, 7, True), groups.TxnOffsetResolved("g", *ORDERS, 9, 7, False)
    )
    history.add("lab", events.NodeFaulted("b1", "killed"))
    assert history.read("lag(group:g)", "committed(g)") == [6, 4]
    history.elect(2, epoch=1, end=10)
    assert history.read("lag(group:g)", "metric(lag, group:g, orders-0)") == [6, 6]
    history.add("b2", groups.OffsetRemoved("g", *ORDERS, "expired"))
    assert history.read("lag(group:g)") == [None]


def test_consumer_values_are_derived_from_fetches_and_assignment(history: History) -> None:
    history.produce(0, 10)
    history.add("b1", clients.RecordsFetched("r", *ORDERS, 0, 3, 4, 0, 10, 10))
    history.add("b1", groups.GroupAssigned("g", 1, "m", ("orders-0", "other-0"), "r"))
    assert history.read("consumed(r)", "lag(r)", "assigned(r)") == [4, 6, 2]


def test_last_stable_offset_advances_only_after_marker_is_committed(history: History) -> None:
    history.produce(0, 2)
    history.produce(2, 3, producer_id=7, transactional_id="t")
    history.add("b1", events.BatchAppended(*ORDERS, "leader", 5, 5, 0), TransactionEnded(*ORDERS, 5, 7, 0, True, 2))
    values = "lso(orders-0)", "metric(LastStableOffsetLag)", "metric(PartitionsWithLateTransactionsCount)"
    assert history.read(*values) == [2, 3, 0]
    history.state.now_us += 21 * 60_000_000
    assert history.read(*values) == [2, 3, 1]
    history.produce(6, 1)
    assert history.read(*values) == [7, 0, 0]


def test_min_isr_follows_the_config_that_takes_precedence(history: History) -> None:
    for event, under in (
        (events.BrokerConfigApplied(-1, ("min.insync.replicas=2",), 5), 1),
        (events.TopicConfigApplied("orders", ("min.insync.replicas=1",), 6), 0),
        (events.TopicConfigApplied("orders", (), 7), 1),
    ):
        history.add("b1", event)
        assert history.read("metric(UnderMinIsrPartitionCount)", "metric(UnderMinIsr, node=b1)") == [under, under]


def test_latency_includes_failures_and_window_excludes_old_samples(history: History) -> None:
    history.add("p1", events.RecordSent(*ORDERS, "slow"))
    history.state.now_us += 3_000_000
    history.add("p1", events.RecordUnknown(*ORDERS, "slow", "timeout"))
    history.state.now_us += 90_000_000
    history.add("p1", events.RecordSent(*ORDERS, "v"), events.RecordAcknowledged(*ORDERS, "v", 0))
    assert history.read("latency(p1, p50)", "latency(p1, p99)", "latency(p1, max, 5s)") == pytest.approx(
        [1, 3000, 1], rel=0.04
    )
    assert parse_expression("latency(p1, max) > 2.9s", WORDS).is_true(
        Scope(history.state, {}, clients=history.ledger.clients)
    )


def test_latency_includes_pending_records_of_stalled_producer(history: History) -> None:
    history.add("p1", events.RecordSent(*ORDERS, "v"), events.RecordAcknowledged(*ORDERS, "v", 0))
    history.add("p1", events.RecordSent(*ORDERS, "stuck"))
    history.state.now_us += 9_000_000
    assert history.read("latency(p1, p99)") == pytest.approx([9000], rel=0.04)


def test_controller_metric_is_missing_on_broker_only_node(history: History) -> None:
    assert history.read("metric(UncleanLeaderElectionsPerSec, b1)", "metric(IsrShrinksPerSec, b1)") == [None, 0]


def test_a_scrape_restarts_counters_with_the_node_and_escapes_names(history: History) -> None:
    history.produce(0, 5)
    history.add("b2", groups.OffsetCommitted('a"\n\\', 1, *ORDERS, 1, 0))
    counter = 'kafka_server_brokertopicmetrics_messagesin_total{node="b1",topic="orders"}'
    lag = r'kafka_consumergroup_lag{consumergroup="a\"\n\\",topic="orders",partition="0"} 4'
    assert {f"{counter} 5", lag} <= set(prometheus_text(history.state, 0).splitlines())
    history.add("lab", events.NodeFaulted("b1", "killed"))
    assert counter not in prometheus_text(history.state, 0)
    with pytest.raises(LookupError, match="b1 is down"):
        prometheus_text(history.state, 0, "b1")
    history.add("b1", events.NodeStarted(1, ("broker",)))
    assert f"{counter} 0" in prometheus_text(history.state, 0, "b1")
    assert history.read("metric(MessagesInPerSec, orders)") == [5]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("metric(UnderReplicatedPartition) > 0", "did you mean UnderReplicatedPartitions"),
        ("metric() > 0", "unknown metric"),
        ("metric(ErrorsPerSec, NOT_ENOUGH_REPLICA) == 0", "did you mean NOT_ENOUGH_REPLICAS"),
        ("metric(LeaderCount, topic=orders) > 0", "no label 'topic'"),
        ("metric(LeaderCount, b1, b2) > 0", "takes one node"),
        ("metric(Size, orders-4) > 0", "orders-4"),
        ("rate(metric(LeaderCount)) > 0", "a counter"),
        ("errors(app, Produce, Fetch) == 0", "at most one"),
        ("errors(app, NONE) == 0", "unknown error"),
        ("latency(app) < 5", "p99"),
        ("latency(app, p99, 2m) < 5", "window"),
        ("acked(app) > 5s", "not a latency"),
        ("acked(app, p1) > 5", "one client"),
    ],
)
def test_misleading_condition_is_rejected(text: str, message: str) -> None:
    with pytest.raises(SelectorError, match=message):
        parse_expression(text, WORDS)


@pytest.mark.thorough
def test_lost_records_match_set_based_model() -> None:
    rng = Random(1)
    for _ in range(300):
        history, acked = History(), set[tuple[int, int]]()
        inherited = 2 * rng.randrange(11)
        for first in range(0, 20, 2):
            is_acknowledged = rng.random() < 0.7
            (history.produce if is_acknowledged else history.append)(first, 2)
            acked |= {(0, first), (0, first + 1)} if is_acknowledged else set()
        start = min(rng.randrange(4), inherited)
        if inherited:
            history.add("b2", events.BatchAppended(*ORDERS, "follower", 0, inherited - 1, 0))
        history.add("b2", events.LogStartMoved(*ORDERS, "follower", start))
        history.elect(2, epoch=1, end=inherited)
        history.produce(inherited, 4, epoch=1, client="other")
        for _, first in rng.sample(sorted(one for one in acked if one[1] % 2 == 0), len(acked) // 4):
            history.add("b1", clients.ProduceCompleted("app", *ORDERS, first, 2, 0, 1, first + 1, duplicate=True))
        lost = history.ledger.acknowledgements.lost(TopicPartition(*ORDERS))
        missing = [(epoch, offset) for epoch, first, end in lost for offset in range(first, end)]
        assert missing == sorted(one for one in acked if one[1] >= inherited)
        assert history.read("acked(app)") == [len(acked)]


def commit_transactions(history: History, first: int, count: int) -> None:
    for offset in range(first, first + 2 * count, 2):
        history.add("b2", TransactionStateChanged("t", "Ongoing", 7, 0))
        history.produce(offset, 1, producer_id=7, transactional_id="t")
        history.add("b2", TransactionStateChanged("t", "PrepareCommit", 7, 0))
        marker = TransactionEnded(*ORDERS, offset + 1, 7, 0, True, offset)
        history.add("b1", events.BatchAppended(*ORDERS, "leader", offset + 1, offset + 1, 0), marker)
        history.add("b1", events.HighWatermarkAdvanced(*ORDERS, "leader", offset + 2, 0))


@pytest.mark.thorough
def test_compacted_ledger_stops_growing_and_still_counts_losses(history: History) -> None:
    sizes = []
    for first in range(0, 7680, 2560):
        commit_transactions(history, first, 1280)
        history.ledger.acknowledgements.compact()
        gc.collect()
        sizes.append(sum(str(type(one).__module__).startswith(Ledger.__module__) for one in gc.get_objects()))
    assert sizes[2] <= sizes[1]
    history.add("b2", events.BatchAppended(*ORDERS, "follower", 0, 7670, 0))
    history.elect(2, epoch=1, end=7671)
    assert history.read("lost") == [4]
    history.add("lab", events.PhaseBegan("read-back"))
    assert history.read("lost") == [5], "offset 7670 has lost its commit marker"


@pytest.mark.parametrize(
    ("text", "term"),
    [
        ("latency( client:app , p90, 5s) < 1s", ("latency", "app", ("p90", "5s"), "upper")),
        ("5 <= rate(acked(client:app))", ("rate", "app", (), "lower")),
        ("lag(group:a,b) == 0", ("lag", "a,b", (), "")),
        ("outage(topic:orders) > 1s", ("outage", "orders", (), "lower")),
        ("failed == 0", ("failed", "", (), "")),
    ],
)
def test_parser_keeps_the_parts_of_each_term(text, term):
    (parsed,) = parse_expression(text, WORDS).terms
    assert (parsed.function, parsed.subject, parsed.options, parsed.limit) == term
