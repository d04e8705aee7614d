"""The state that the web UI draws agrees with what the clients of a simulated run saw, and with the run's result."""

import pytest
import yaml
from tests.doubles.billing_clients import verdict
from tests.oracle import experiment
from tests.oracle.designs import draw
from tests.testing.copying_application import copy

from fencepost.analysis.views.frames import Frames, model_for_frames
from fencepost.base.trace.events import RecordConsumed, Traced
from fencepost.base.trace.shares import ShareRecordProcessed, ShareRecordsAcquired, ShareSessionClosed
from fencepost.scenario import ScenarioError, make_plan, run_in_simulation
from fencepost.server.storage import KeptOffsets

ONE_BROKER = """
lab: v2
name: frames
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1, log.cleaner.backoff.ms: 200,
           share.coordinator.state.topic.num.partitions: 1}
  topics: {t: {partitions: 1}}
"""
THREE_BROKERS = """
lab: v2
name: frames
cluster: {brokers: 3, controllers: 1, profile: fast, topics: {t: {partitions: 1, replication-factor: 3}}}
"""


def simulate(text):
    """Return a run, its fold, and an iterator over each frame with the state after it."""
    document = yaml.safe_load(text)
    run = run_in_simulation(make_plan(document), 1, "", is_hashing=False)
    frames = Frames(model_for_frames(document["clients"]))
    return run, frames, ((frame, frames.state) for frame in frames.steps(run.trace))


def consumed(run, client):
    return [one.event for one in run.trace if one.node == client and isinstance(one.event, RecordConsumed)]


def lost_on_page(state):
    return sum(records for key, ranges in state.items() if key.endswith("/lost") for *_, records in ranges or ())


@pytest.mark.thorough
def test_compacted_log_has_the_records_that_a_later_consumer_reads():
    topic = "{config: {cleanup.policy: compact, segment.ms: 500, min.cleanable.dirty.ratio: 0.01}}"
    run, _, states = simulate(
        ONE_BROKER.replace("{partitions: 1}", topic)
        + """
duration: 6s
clients:
  p1: {produce: t, rate: 10/s, count: 25, keys: [a, b, a, c, a, a, d], values: [1, 2, null]}
  late: {consume: t, starts: 5s, config: {auto.offset.reset: earliest}}
"""
    )
    state = next(state for _, state in states if state.get("position/t-0/late") == 25)
    compacted = state["replica/t-0/b1/compacted"]
    drawn = [offset for first, end in (*compacted["kept"], (compacted["end"], 25)) for offset in range(first, end)]
    records = [record for record in consumed(run, "late") if record.offset < 25]
    assert drawn == [record.offset for record in records]
    assert len(drawn) < 15 and len(compacted["kept"]) > 1
    assert [record.tombstone for record in records] == [offset % 3 == 2 for offset in drawn]


def test_kept_offsets_drop_oldest_ranges_and_report_where_they_are_complete():
    kept = KeptOffsets()
    for offset in range(0, 2000, 2):
        kept.add(offset)
    assert list(kept.ranges) == [[offset, offset + 1] for offset in range(kept.complete_from + 1, 2000, 2)]
    assert len(kept.ranges) < 1000


@pytest.mark.parametrize(
    ("keys", "message"), [("values: [null]", "needs keys"), ("values: [a], size: 10B", "leave out size")]
)
def test_values_that_cannot_be_sent_are_rejected(keys, message):
    with pytest.raises(ScenarioError, match=message):
        make_plan(yaml.safe_load(f"{ONE_BROKER}duration: 1s\nclients: {{p1: {{produce: t, {keys}}}}}"))


@pytest.mark.thorough
def test_high_watermark_is_lowest_log_end_known_to_leader():
    _, _, states = simulate(
        THREE_BROKERS
        + """
duration: 2s
clients: {p1: {produce: t, rate: 20/s, acks: 1}}
steps: [{id: slow, at: 500ms, slow: one(followers(t-0)) -> leader(t-0), apis: [Fetch], latency: 300ms}]
"""
    )
    differs_from_logs = 0
    for _, state in states:
        leader = state.get("partition/t-0/leader")
        known = state.get(f"replica/t-0/{leader}/followers") or {}
        if len(known) == 2 and len(state["partition/t-0/isr"]) == 3:
            assert state[f"replica/t-0/{leader}/hw"] == min(known.values())
            differs_from_logs += any(state[f"replica/t-0/{node}/end"] > end + 1 for node, end in known.items())
    assert differs_from_logs


def test_position_passes_aborted_records_and_markers():
    run, _, states = simulate(
        ONE_BROKER
        + """
duration: 3s
clients:
  p1: {produce: t, rate: 4/s, count: 4, transactional-id: x, transaction: 450ms, abort-every: 2}
  r1: {consume: t, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
"""
    )
    state = next(state for _, state in states if state.get("phase") == "recover")
    assert state["position/t-0/r1"] == state["replica/t-0/b1/end"] > consumed(run, "r1")[1].offset + 2


@pytest.mark.thorough
def test_member_that_starts_at_the_end_has_a_position_before_its_first_record():
    _, _, states = simulate(
        ONE_BROKER
        + """
duration: 3s
clients:
  p1: {produce: t, count: 15}
  w1: {consume: t, group: g, starts: 1s}
"""
    )
    state = next(state for _, state in states if state.get("phase") == "recover")
    assert state["cursor/t-0/g"] == state["position/t-0/w1"] == 15


@pytest.mark.thorough
def test_kip_848_owner_is_the_member_that_reads_the_partition():
    _, _, states = simulate(
        ONE_BROKER.replace("{partitions: 1}", "{partitions: 4}")
        + """
duration: 4s
clients:
  p1: {produce: t, rate: 40/s}
  w1: {consume: t, group: g, config: {group.protocol: consumer}}
  w2: {consume: t, group: g, starts: 1s, config: {group.protocol: consumer}}
"""
    )
    readers, revoked = set(), set()
    for frame, state in states:
        if state.get("phase") != "faults":
            continue
        revoked |= {number for number in range(4) if (state.get(f"owner/t-{number}/g") or {}).get("is_revoking")}
        for partition, *_ in (row for row in frame.records if row[5] == "read"):
            assert state[f"owner/{partition}/g"]["label"] == frame.node
            readers.add(frame.node)
    assert readers == {"w1", "w2"} and len(revoked) == 2


@pytest.mark.thorough
def test_share_states_are_the_last_decisions_of_the_members():
    run, frames, states = simulate(
        ONE_BROKER
        + """
duration: 8s
clients:
  p1: {produce: t, rate: 20/s, count: 30, starts: 4s}
  w1: {consume: t, share-group: g, work: 50ms, release: 30%}
  w2: {consume: t, share-group: g, work: 50ms, reject: 30%}
"""
    )
    drawn = {}
    for frame, _ in states:
        for _, first, end, *_, details in (row for row in frame.records if row[5] == "share"):
            drawn |= dict.fromkeys(range(first, end), (details["state"], details["member"], details["deliveries"]))
    names = {"accept": "acknowledged", "reject": "rejected", "release": "archived"}
    decided = {
        one.event.offset: (names[one.event.acknowledgement], one.node, one.event.delivery_count)
        for one in run.trace
        if isinstance(one.event, ShareRecordProcessed)
    }
    assert [drawn[offset] for offset in range(30)] == [decided[offset] for offset in range(30)]
    assert {"rejected", "w1", "w2", 2} <= {part for state in decided.values() for part in state}
    assert frames.state["group/g/protocol"] == "share" and frames.state["share/t-0/g"]["start"] >= 30


def test_closed_share_session_releases_its_records_and_archives_those_at_the_delivery_limit():
    share_partition, frames = ("g", "t", "id", 0), Frames()
    locks = [("leaver", 0, 1, 1), ("leaver", 2, 2, 5), ("stayer", 3, 3, 1)]  # member, first, last, delivery count
    for lock in locks:
        acquired = ShareRecordsAcquired(*share_partition, 0, *lock, delivery_limit=5, clock_ms=0, lock_ms=30_000)
        frames.take([Traced(1, "b1", acquired)])
    (frame,) = frames.take([Traced(2, "b1", ShareSessionClosed(*share_partition, 0, "leaver"))])
    drawn = [(first, end, details["state"]) for _, first, end, *_, details in frame.records]
    assert drawn == [(0, 2, "released"), (2, 3, "archived")]
    assert frames.state["share/t-0/g"] == {"start": 0, "finished": 1}


@pytest.mark.thorough
def test_response_that_never_reached_a_workload_is_not_a_loss():
    run, frames, states = simulate(
        THREE_BROKERS
        + """
duration: 6s
clients: {p1: {produce: t, rate: 20/s, acks: 1}}
steps:
  - {id: lag, at: 1s, hold: followers(t-0) -> leader(t-0), for: 1s}
  - {id: deaf, at: 1500ms, hold: leader(t-0) -> p1, for: 3s}
  - {id: crash, at: 1900ms, power-off: leader(t-0), for: 2s}
"""
    )
    *_, (_, state) = states
    assert lost_on_page(state) == frames.ledger.acknowledgements.lost_total() == run.result.lost > 0
    assert frames.cluster.observed["p1"].acks.count > frames.cluster.client("p1").acked


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(35|155)\]")
@pytest.mark.parametrize(
    "seed",
    [
        *(12, 35, 155, 228, 742, 626890),
        *(pytest.param(seed, marks=pytest.mark.extended) for seed in (163, 812, 1591, 2412)),  # further power losses
    ],
)
def test_page_condition_and_result_count_the_same_losses_of_an_application(seed):
    run, _ = experiment.run(draw(seed))
    frames = Frames()
    frames.take(run.trace)
    assert lost_on_page(frames.state) == frames.ledger.acknowledgements.lost_total() == run.result.lost > 0


@pytest.mark.thorough
@pytest.mark.parametrize(("strategy", "owners"), [("range", [None, None]), ("cooperative-sticky", ["w1", "w1"])])
def test_member_owns_nothing_after_rejoining_an_eager_rebalance(strategy, owners):
    member = f"consume: t, group: g, config: {{partition.assignment.strategy: {strategy}, heartbeat.interval.ms: 200}}"
    _, _, states = simulate(
        ONE_BROKER.replace("{partitions: 1}", "{partitions: 4}")
        + f"""
duration: 4s
clients: {{w1: {{{member}}}, w2: {{{member}}}, w3: {{{member}, starts: 2s}}}}
steps: [{{id: freeze, at: 1900ms, pause: w2, for: 1s}}]
"""
    )

    def owners_in(state):
        return sorted(((state.get(f"owner/t-{number}/g") or {}).get("client") for number in range(4)), key=str)

    seen = [(state.get("client/w2/state"), owners_in(state)) for _, state in states]
    assert [held for w2, held in seen if w2 == "paused"][-1] == [*owners, "w2", "w2"]
    assert {"w1", "w2", "w3"} in [set(held) for _, held in seen]


def test_retention_deletes_up_to_the_start_of_a_drawn_segment():
    _, _, states = simulate(
        ONE_BROKER.replace("{partitions: 1}", "{config: {retention.ms: 1500, segment.ms: 500}}").replace(
            "log.cleaner.backoff.ms", "log.initial.task.delay.ms: 0, log.retention.check.interval.ms"
        )
        + "duration: 4s\nclients: {p1: {produce: t, rate: 5/s}}"
    )
    moves = [
        (start, state["replica/t-0/b1/segments"])
        for frame, state in states
        if (start := frame.changes.get("replica/t-0/b1/start")) and state["phase"] == "faults"
    ]
    assert len(moves) > 2 and all(start in segments for start, segments in moves)


@pytest.mark.thorough
def test_producer_that_fills_a_topic_before_the_run_is_not_shown():
    text = ONE_BROKER.replace("partitions: 1}}", "records: 3}}") + "duration: 1s\nclients: {p1: {produce: t}}"
    _, frames, states = simulate(text)
    assert list(states) and list(frames.state["clients"]) == ["p1"]


@pytest.mark.thorough
def test_work_of_an_aborted_transaction_is_not_shown_as_repeated():
    frames = Frames()

    async def application(sim):
        await copy(sim, "inside", "rewinds")
        frames.take(sim._lab.trace)

    assert verdict(application, "worked-at-most-once") == "pass"
    assert not frames.state.get("repeated/orders-0/billing")
    assert frames.state["redone/orders-0/billing"]["ranges"] == [{"first": 2, "end": 4}]
