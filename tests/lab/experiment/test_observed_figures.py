"""From brokers' events to a saved experiment's figures, for producers whose timestamps and batches can mislead."""

import pickle

import pytest
from tests.analysis.outcomes.traced_partition import BEGUN, append, commit, metadata, role
from tests.scenario.saving.saved_experiments import KILL, save

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.clients import ClientConnected, ClientDisconnected, ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import NodeFaulted, NodeStarted, Traced
from fencepost.base.trace.gaps import TraceInterrupted
from fencepost.lab.experiment.observer import ExperimentObserver
from fencepost.lab.experiment.recording import RETENTION_S, ExperimentRecording
from fencepost.lab.supervisor.trace_snapshot import TraceCompactor

BEGAN_S = 100
RATE = 5


class Partition:
    """Traces orders-0 for an observer. Times are seconds since the fault."""

    def __init__(self):
        self.model = TraceModel(ClusterState(), keeps_details=False, follows_reads=False)
        self.compactor, self.recording = TraceCompactor(self.model.state), ExperimentRecording()
        self.observer = ExperimentObserver(self.model, [], self.recording, 0, BEGAN_S)
        self.leader, self.epoch, self.end = "b1", 0, 0
        self.emit(0, *((f"b{number}", NodeStarted(number, ("broker",), "")) for number in (1, 2, 3)), *BEGUN)

    def emit(self, at_s, *events):
        for node, event in events:
            self.model.apply(traced := Traced(round(at_s * 1e6), node, event))
            self.compactor.on_event(traced)

    def elect(self, at_s):
        self.leader, self.epoch = "b2", 1
        self.emit(at_s, metadata("b2", 2, 1, (2,), at=2))
        if self.end:
            self.emit(at_s, append("b2", "follower", 0, self.end - 1))
        self.emit(at_s, role("b2", "leader", 1, self.end))

    def append(self, at_s, stamped_s, record, count=1, *, connection=1, client="app", acks=-1):
        """Return the fields that the batch's response shares."""
        batch = client, "orders", 0, self.end, count, self.epoch, acks, 1000 * record + count
        first = {"first_record": record, "first_timestamp": round(1000 * (BEGAN_S + stamped_s))}
        self.emit(at_s, append(self.leader, "leader", self.end, self.end + count - 1, self.epoch))
        self.emit(at_s, (self.leader, ProduceAppended(*batch, connection=connection, **first)))
        self.end += count
        self.emit(at_s, commit(self.leader, self.end, self.epoch))
        return batch

    def write(self, at_s, *batch, responded=True, **fields):
        self.emit(at_s, (self.leader, ProduceCompleted(*self.append(at_s, *batch, **fields), responded=responded)))

    def saved(self):
        self.observer.traffic.record_waits(self.model.state.now_us)
        fields = "writers", "losses", "incomplete_s", "leader_silenced_s"
        experiment, _ = save(KILL, now_s=BEGAN_S + 25, **{name: getattr(self.recording, name) for name in fields})
        return experiment

    @property
    def duplicates(self):
        return sum(self.recording.duplicates.values())


def steady(stamp, outage_s=0, first_s=0):
    """Return the experiment of a producer that sends its backlog at three times its rate."""
    partition = Partition()
    partition.emit(first_s, ("b2", ClientConnected("app", 1)))
    if outage_s:
        partition.elect(outage_s)
    for record in range((25 - first_s) * RATE):
        called_s = first_s + record / RATE
        partition.write(max(called_s, outage_s + record / (3 * RATE)) + 0.01, stamp(called_s), record)
    return partition.saved()


CLOCKS = {"right": lambda at_s: at_s, "behind": lambda at_s: at_s - 4, "ahead": lambda at_s: at_s + 3600}
EVENT_TIMES = {
    "constant": lambda _: 0,
    "slow replay": lambda at_s: at_s / 2,
    "fast replay": lambda at_s: 3 * at_s - 90,
    "replay that catches up": lambda at_s: min(at_s, 3 * at_s - 30),
    "late events": lambda at_s: at_s - at_s * 37 % 20,
    "windows": lambda at_s: at_s // 5 * 5,
    "clock jumps ahead": lambda at_s: at_s + 30 * (at_s > 18),
    "clock jumps back": lambda at_s: at_s - 30 * (at_s > 18),
}


@pytest.mark.parametrize("clock", CLOCKS)
def test_wait_at_the_producer_is_measured_whatever_its_clock_shows(clock):
    experiment = steady(CLOCKS[clock], outage_s=10)
    assert experiment.longest_wait_s == pytest.approx(10, abs=0.02) and "if its timestamps" in experiment.remarks[0]
    assert experiment.document["clients"]["app"]["rate"] == "5/s" and len(experiment.document["steps"]) == 1


def test_producer_that_starts_during_an_outage_waits_from_then_on():
    assert steady(CLOCKS["right"], outage_s=10, first_s=6).longest_wait_s == pytest.approx(4, abs=0.02)


@pytest.mark.parametrize("kind", EVENT_TIMES)
def test_event_times_leave_a_wait_unknown_and_a_backlog_is_no_rate(kind):
    experiment = steady(EVENT_TIMES[kind], outage_s=10)
    assert experiment.longest_wait_s is None and "no write of app for 10 s" in experiment.remarks[0]
    (client,) = experiment.document["clients"].values()
    assert float(client["rate"].removesuffix("/s")) == pytest.approx(RATE, rel=0.1)
    assert len(experiment.document["steps"]) == 1


@pytest.mark.parametrize("kind", CLOCKS | EVENT_TIMES)
def test_timestamps_invent_no_outage_and_only_right_ones_exclude_it(kind):
    assert steady((CLOCKS | EVENT_TIMES)[kind]).longest_wait_s == (0 if kind == "right" else None)


@pytest.mark.parametrize(("records", "wait_s"), [([1] * 7, 6), ([1, 1, 1, 2, 2, 3, 3], 2)])
def test_rejected_record_waits_until_its_last_retry(records, wait_s):
    partition = Partition()
    for at_s, record in enumerate(records):
        rejected = ProduceCompleted("app", "orders", 0, -1, 1, -1, -1, record, error="NOT_ENOUGH_REPLICAS")
        partition.emit(at_s, ("b1", rejected))
    assert partition.saved().longest_wait_s == wait_s


@pytest.mark.parametrize(("closed_s", "wait_s"), [(9.01, None), (15, 8)])
def test_response_to_a_connection_that_its_client_had_closed_shows_no_wait(closed_s, wait_s):
    partition = Partition()
    batch = partition.append(1, 1, 7)
    partition.emit(9, ("b1", ProduceCompleted(*batch, latency_us=8_000_000, connection=1)))
    partition.emit(closed_s, ("b1", ClientDisconnected("app", 1)))
    assert partition.saved().longest_wait_s == wait_s


def test_request_that_times_out_and_is_not_retried_shows_no_wait():
    partition = Partition()
    batch = partition.append(1, 1, 7)
    partition.emit(9, ("b1", ProduceCompleted(*batch, latency_us=8_000_000, error="REQUEST_TIMED_OUT")))
    partition.write(9.1, 9.1, 8)
    assert partition.saved().longest_wait_s is None


@pytest.mark.parametrize("was_rejected", [False, True])
def test_batch_may_have_expired_during_the_request_that_succeeded(was_rejected):
    """With delivery.timeout.ms=5000 and request.timeout.ms=4500, the Java client fails this send after 5 s."""
    partition = Partition()
    partition.emit(0, ("b2", ClientConnected("app", 1)))
    if was_rejected:
        partition.emit(0, ("b1", ProduceCompleted("app", "orders", 0, -1, 1, -1, -1, 7001, error="REQUEST_TIMED_OUT")))
    partition.elect(4)
    batch = partition.append(4.5, 0, 7)
    partition.emit(8.5, ("b2", ProduceCompleted(*batch, latency_us=4_000_000, connection=1)))
    for at_s in (9, 10, 11):
        partition.write(at_s, at_s, at_s)
    assert partition.saved().longest_wait_s == 4.5


@pytest.mark.parametrize(
    ("fault", "at_s", "acks", "kept", "lost", "is_complete"),
    [
        (NodeFaulted("b1", "killed"), 2.1, 1, 1, 1, False),
        (NodeFaulted("b1", "killed"), 2.1, 1, 2, None, False),
        (NodeFaulted("b1", "killed"), 2.1, -1, 2, 0, True),
        (NodeFaulted("b1", "powered-off"), 2.1, -1, 1, 1, False),
        (NodeFaulted("b1", "killed"), 5, 1, 1, 1, False),  # the first write after a lull can go unseen too
        (NodeFaulted("b1", "killed"), 5, 1, 2, None, False),
        (NodeFaulted("b3", "killed"), 2.1, 1, 1, 1, True),
        (TraceInterrupted("b1", "it does not respond"), 7, 1, 2, None, False),
    ],
)
def test_loss_is_a_minimum_if_acknowledgements_may_be_missing(*, fault, at_s, acks, kept, lost, is_complete):
    partition = Partition()
    for record in (1, 2):
        partition.write(record, record, record, acks=acks)
    partition.emit(at_s, ("lab", fault))
    partition.end = kept
    partition.elect(10)
    experiment = partition.saved()
    assert (experiment.lost, experiment.is_loss_complete) == (lost, is_complete)


def test_former_leader_may_have_acknowledged_writes_until_it_was_killed():
    partition = Partition()
    partition.write(1, 1, 1, acks=1)
    partition.elect(3)
    partition.emit(9, ("lab", NodeFaulted("b1", "killed")))
    assert partition.saved().lost is None


@pytest.mark.parametrize(
    ("isr", "faults", "lost"),
    [
        ((1, 2), [("b1", "killed")], 0),
        ((1,), [("b1", "killed")], None),
        ((1, 2), [("b1", "powered-off")], 0),
        ((1, 2), [("b1", "powered-off"), ("b2", "powered-off")], None),
        ((1,), [("b1", "paused")], None),
        ((1,), [("b1", "paused"), ("b1", "resumed")], 0),
    ],
)
def test_unseen_write_with_acks_all_is_safe_only_on_an_intact_member_of_its_isr(isr, faults, lost):
    partition = Partition()
    partition.write(1, 1, 1)
    partition.emit(2, metadata("b1", 1, 0, isr, at=1))
    partition.emit(5, *(("lab", NodeFaulted(*fault)) for fault in faults))
    partition.elect(10)
    assert partition.saved().lost == lost


def test_late_response_of_a_former_leader_is_no_wait():
    partition = Partition()
    batch = partition.append(1, 1, 7)
    partition.elect(5)
    partition.write(6, 1, 7)
    partition.emit(20, ("b1", ProduceCompleted(*batch, latency_us=19_000_000, error="NOT_LEADER_OR_FOLLOWER")))
    assert partition.saved().longest_wait_s == 5


@pytest.mark.parametrize(
    ("retries", "duplicates"),
    [([(0, 9)], 6), ([(0, 5)], 5), ([(0, 2), (2, 2), (4, 2)], 6), ([(4, 2), (2, 2), (0, 9)], 6)],
    ids=["regrouped with new records", "a part", "unchanged", "reversed and merged"],
)
def test_retry_repeats_the_batches_that_its_connection_had_in_flight(retries, duplicates):
    partition = Partition()
    for record in (0, 2, 4):
        partition.write(1, record / 10, record, 2, responded=False)
    for record, count in retries:
        partition.write(2, record / 10, record, count, connection=2)
    assert partition.duplicates == duplicates
    partition.end = 6  # the next leader lacks the copies
    partition.elect(3)
    assert partition.duplicates == 0


@pytest.mark.extended
def test_memory_does_not_grow_over_days_of_merged_responses():
    partition, sizes = Partition(), []
    for step in range(1, 1201):
        at_s, first = 300 * step, partition.end
        for record in range(first, first + 3):
            partition.append(at_s, at_s, record)
        partition.emit(at_s, ("b1", ProduceCompleted("app", "orders", 0, first, 3, 0, -1)))
        partition.observer.update(partition.model.state.now_us)
        if step % 600 == 0:
            partition.recording.now_s = BEGAN_S + at_s
            partition.recording.release(BEGAN_S)
            partition.observer.traffic.forget_before(partition.recording.now_s - RETENTION_S)
            sizes.append((len(pickle.dumps(partition.recording)), len(partition.compactor.snapshot())))
    assert sizes[0] == sizes[1]
    writes = partition.model.ledger.writes
    assert sum(bool(writes.appended_by(writes.latest.leader, offset)) for offset in range(partition.end)) <= 256


@pytest.mark.thorough
def test_partition_remembers_only_its_latest_client_ids():
    partition = Partition()
    for number in range(1100):
        partition.write(1, 1, number, client=f"job-{number}")
    served = partition.observer.monitor.waits.progress["orders", 0].served
    assert list(served) == [f"job-{number}" for number in range(100, 1100)]


@pytest.mark.thorough
def test_only_the_latest_unacknowledged_batches_are_kept():
    partition = Partition()
    for record in range(5000):
        partition.write(record, record, record, responded=False)
    writes = partition.model.ledger.writes
    assert writes.appended_by(writes.latest.leader, 200) is None
    assert all(writes.appended_by(writes.latest.leader, offset) for offset in range(1000, 5000))


@pytest.mark.parametrize(("idle_s", "duplicates"), [(3000, 1), (4000, 0)])
def test_batches_of_a_client_id_are_released_after_an_idle_hour(idle_s, duplicates):
    partition = Partition()
    partition.write(1, 1, 7, responded=False)
    partition.write(idle_s, idle_s, 8, client="other")
    partition.model.ledger.acknowledgements.compact()
    partition.write(idle_s, 1, 7, connection=2)
    assert partition.duplicates == duplicates


def test_idle_client_id_keeps_only_its_counts():
    partition = Partition()
    for record in range(60):
        partition.write(record, record, record)
    client = partition.model.state.observed["app"]
    size = len(pickle.dumps(client))
    client.compact(4000 * 1_000_000)
    assert len(pickle.dumps(client)) < size / 5
    assert client.acked == sum(histogram.count for histogram in client.latency.since(None)) == 60
