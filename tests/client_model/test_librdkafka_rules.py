"""The rules of the model of librdkafka that its measured faults do not show."""

from itertools import pairwise
from zlib import crc32

import pytest

from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed, RecordFailed, RecordSent, RecordUnknown
from fencepost.base.trace.groups import LeaveDecided
from fencepost.base.trace.waits import ConnectionFailed, WorkloadFailed
from fencepost.client.producer.murmur2 import key_hash
from fencepost.lab.errors import LabError
from fencepost.scenario import make_plan, read_document, run_in
from fencepost.scenario.run.backends.launch import run_in_simulation

pytestmark = pytest.mark.thorough

CLUSTER = """
lab: v2
name: rules
overtime: false
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, auto.create.topics.enable: false}
  topics: {one: {partitions: 1, config: {max.message.bytes: 3000}}, many: {partitions: 5}}
"""


def simulate(seconds: int, clients: dict[str, str], *steps: str):
    listed = ", ".join(f"{name}: {{library: librdkafka, {keys}}}" for name, keys in clients.items())
    text = f"{CLUSTER}duration: {seconds}s\nclients: {{{listed}}}\nsteps: [{', '.join(steps)}]"
    return run_in("sim", make_plan(read_document(text)), 1, "")


def traced(run, kind, client):
    """Return a client's events of a kind, with their times in seconds."""
    return [(each.time_us / 1e6, each.event) for each in run.trace if type(each.event) is kind and each.node == client]


def errors(run, kind, client):
    return {(event.error, *event.limits) for _, event in traced(run, kind, client)}


def test_each_record_expires_by_itself_and_a_full_queue_fails_at_once():
    clients = {
        "late": "produce: one, rate: 4/s, config: {delivery.timeout.ms: 2000}",
        "full": "produce: one, rate: 4/s, config: {queue.buffering.max.messages: 3}",
        "safe": "produce: one, rate: 4/s, config: {message.timeout.ms: 2000, enable.idempotence: true}",
    }
    run = simulate(12, clients, "{at: 1s, kill: b1, for: 6s}")
    for name in ("late", "safe"):
        sent_s = {event.value: at_s for at_s, event in traced(run, RecordSent, name)}
        ages_s = [at_s - sent_s[event.value] for at_s, event in traced(run, RecordFailed, name)]
        assert len(ages_s) > 10 and min(ages_s) > 1.99 and max(ages_s) < 3.01
    assert errors(run, RecordFailed, "late") == {("MSG_TIMED_OUT", "delivery.timeout.ms=2000")}
    assert errors(run, RecordFailed, "full") == {("QUEUE_FULL", "queue.buffering.max.messages=3")}
    assert run.result.verdict == "as-expected", "every producer recovers"


def test_request_times_out_with_its_record_and_names_that_config():
    run = simulate(5, {"p": "produce: one, rate: 4/s, config: {message.timeout.ms: 2000}"}, "{at: 1s, pause: b1}")
    assert traced(run, ConnectionFailed, "p")[0][1].limit == "message.timeout.ms=2000"


@pytest.mark.parametrize(("error", "fails"), [("NOT_LEADER_OR_FOLLOWER", False), ("NOT_ENOUGH_REPLICAS", True)])
def test_only_a_leader_error_is_retried_without_retries(error, fails):
    step = f"{{at: 1s, fail: b1, apis: [Produce], error: {error}, count: 1}}"
    run = simulate(2, {"p": "produce: one, rate: 4/s, config: {retries: 0}"}, step)
    assert errors(run, RecordFailed, "p") == ({(error, "retries=0")} if fails else set())


def test_batch_that_is_too_large_for_the_topic_is_not_split():
    producer = "produce: one, rate: 100/s, count: 8, size: 1KB, config: {linger.ms: 200"
    run = simulate(1, {"whole": f"{producer}}}", "small": f"{producer}, batch.num.messages: 2}}"})
    assert errors(run, RecordFailed, "whole") == {("MESSAGE_TOO_LARGE",)}
    assert len(traced(run, RecordAcknowledged, "small")) == 8


@pytest.mark.extended_except("3000")
@pytest.mark.parametrize(("limit", "consumed"), [(1600, 0), (3000, 1)])
def test_response_above_the_receive_limit_is_never_read(limit, consumed):
    sizes = f"message.max.bytes: 1000, fetch.max.bytes: 1000, receive.message.max.bytes: {limit}"
    reader = f"consume: one, config: {{auto.offset.reset: earliest, {sizes}}}"
    run = simulate(1, {"p": "produce: one, count: 1, size: 2KB", "r": reader})
    assert len(traced(run, RecordConsumed, "r")) == consumed


def test_records_for_a_missing_topic_fail_after_the_propagation_time():
    producer = "produce: one, rate: 4/s, starts: 1s, config: {topic.metadata.propagation.max.ms: 2000}"
    run = simulate(5, {"p": producer}, "{at: 0s, delete-topic: {topic: one}}")
    (first_s, _), (failed_s, failure) = traced(run, RecordSent, "p")[0], traced(run, RecordFailed, "p")[0]
    assert failure.error == "UNKNOWN_TOPIC" and 2 <= failed_s - first_s < 3.5
    assert not traced(run, RecordUnknown, "p")


@pytest.mark.parametrize(("propagation_ms", "fewest", "most"), [(4000, 1, 5), (0, 11, 16)])
def test_records_for_a_deleted_topic_wait_for_its_propagation_again(propagation_ms, fewest, most):
    producer = f"produce: one, rate: 4/s, config: {{topic.metadata.propagation.max.ms: {propagation_ms}}}"
    steps = "{at: 5s, delete-topic: {topic: one}}", "{at: 8s, create-topic: {topic: one, partitions: 1}}"
    assert fewest <= len(traced(simulate(10, {"p": producer}, *steps), RecordFailed, "p")) <= most


def test_throttled_producer_keeps_its_records_queued_until_they_expire():
    producer = "produce: many, partition: 0, rate: 10/s, size: 10KB, config: {message.timeout.ms: 3000}"
    run = simulate(12, {"p": producer}, "{at: 0s, quota: {client: p, producer-byte-rate: 20KB/s}}")
    assert errors(run, RecordFailed, "p") == {("MSG_TIMED_OUT", "message.timeout.ms=3000")}
    assert not traced(run, RecordUnknown, "p") and not traced(run, ConnectionFailed, "p")


def test_throttle_does_not_extend_a_request_beyond_its_record():
    producer = "produce: many, rate: 10/s, size: 10KB, config: {message.timeout.ms: 3000}"  # a request per partition
    run = simulate(12, {"p": producer}, "{at: 0s, quota: {client: p, producer-byte-rate: 20KB/s}}")
    sent_s = {event.value: at_s for at_s, event in traced(run, RecordSent, "p")}
    assert max(at_s - sent_s[event.value] for at_s, event in traced(run, RecordAcknowledged, "p")) < 4.01
    assert traced(run, ConnectionFailed, "p")[0][1].limit == "message.timeout.ms=3000"


@pytest.mark.parametrize(("config", "largest"), [("", 8), ("batch.num.messages: 3", 3)])
def test_retry_takes_along_the_records_behind_it(config, largest):
    backoff = "socket.timeout.ms: 1000, retry.backoff.ms: 1000, retry.backoff.max.ms: 100"
    producer = f"produce: one, rate: 20/s, count: 8, starts: 1s, config: {{{backoff}, {config}}}"
    run = simulate(5, {"p": producer}, "{at: 0s, hold: b1 -> p, apis: [Produce], for: 4s}")
    assert max(each.event.count for each in run.trace if type(each.event) is ProduceAppended) == largest
    assert len(traced(run, RecordAcknowledged, "p")) == 8 and run.result.verdict == "as-expected"


@pytest.mark.parametrize(("age_ms", "is_held"), [(1000, True), (900_000, False)])
def test_new_records_wait_while_the_metadata_has_expired(age_ms, is_held):
    producer = f"produce: one, rate: 4/s, config: {{metadata.max.age.ms: {age_ms}}}"
    run = simulate(6, {"p": producer}, "{at: 1s, hold: b1 -> p, apis: [Metadata], for: 4s}")
    stored_s = [each.time_us / 1e6 for each in run.trace if type(each.event) is ProduceAppended]
    assert (max(later - earlier for earlier, later in pairwise(stored_s)) > 1.5) == is_held


def test_keys_are_hashed_with_crc32_and_records_without_one_switch_by_time():
    keyed = "produce: many, count: 4, keys: [alice, bob, carol, dave]"
    sticky = "produce: many, rate: 100/s, partitioner: sticky, config: {sticky.partitioning.linger.ms: 200}"
    run = simulate(2, {"crc": keyed, "murmur": f"{keyed}, config: {{partitioner: murmur2_random}}", "sticky": sticky})
    for name, hashed in (("crc", crc32), ("murmur", key_hash)):
        assert [hashed(sent.key.encode()) % 5 - sent.partition for _, sent in traced(run, RecordSent, name)] == [0] * 4
    partitions = [sent.partition for _, sent in traced(run, RecordSent, "sticky")][10:]
    assert 3 <= sum(one != other for one, other in pairwise(partitions)) <= 10
    assert run.result.verdict == "as-expected"


def test_random_partitioner_spreads_one_key_over_all_partitions():
    run = simulate(1, {"p": "produce: many, keys: [alice], config: {partitioner: random}"})
    assert {sent.partition for _, sent in traced(run, RecordSent, "p")} == set(range(5))
    assert run.result.verdict == "as-expected"


def test_member_works_through_its_queue_without_a_broker():
    member = "consume: one, committed: end, work: 100ms, group"
    clients = {
        "p": "produce: one, rate: 50/s, count: 40",
        "deep": f"{member}: deep",
        "shallow": f"{member}: shallow, config: {{queued.min.messages: 1, max.partition.fetch.bytes: 1}}",
    }
    run = simulate(5, clients, "{at: 1s, kill: b1}")
    end_s = traced(run, RecordSent, "p")[0][0] + 4.8
    deep, shallow = (sum(at_s < end_s for at_s, _ in traced(run, RecordConsumed, name)) for name in ("deep", "shallow"))
    assert deep == 40 and shallow < 12


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_member_of_a_running_group_works_from_time_zero(protocol):
    member = f"consume: one, group: g, committed: end, config: {{group.protocol: {protocol}}}"
    run = simulate(1, {"p": "produce: one, count: 1", "w": member})
    assert traced(run, RecordConsumed, "w")[0][0] - traced(run, RecordSent, "p")[0][0] < 0.1


def test_simulation_that_is_started_directly_refuses_transactions():
    text = f"{CLUSTER}duration: 1s\nclients: {{t: {{library: librdkafka, transact: one, to: many}}}}"
    with pytest.raises(LabError, match="has no transactions"):
        run_in_simulation(make_plan(read_document(text)), 1, "")


def test_poll_interval_limits_one_record_and_not_a_batch():
    config = "config: {session.timeout.ms: 6000, max.poll.interval.ms: 6000}"
    clients = {"p": "produce: one, count: 10", "w": f"consume: one, group: g, committed: end, work: 1s, {config}"}
    run = simulate(12, clients)
    assert len(traced(run, RecordConsumed, "w")) == 10 and not traced(run, LeaveDecided, "w")[:-1]


@pytest.mark.parametrize(("stores", "skipped"), [("true", 1), ("false", 0)])
def test_poison_record_is_skipped_unless_the_application_stores_offsets(stores, skipped):
    member = f"consume: one, group: g, committed: end, config: {{enable.auto.offset.store: {stores}}}"
    (group,) = simulate(8, {"p": "produce: one, count: 5, poison: [2]", "w": member}).result.groups
    assert group.skipped == skipped


@pytest.mark.parametrize(("timeout_ms", "causes"), [(1500, {"retry-in-new-epoch"}), (9000, set())])
def test_idempotent_producer_stores_records_again_only_after_one_has_expired(timeout_ms, causes):
    config = f"enable.idempotence: true, message.timeout.ms: {timeout_ms}, reconnect.backoff.max.ms: 100"
    step = "{at: 1s, lose-reply: b1, apis: [Produce], for: 3s}"
    result = simulate(5, {"p": f"produce: many, rate: 10/s, config: {{{config}}}"}, step).result
    assert {anomaly.cause for anomaly in result.anomalies} == causes and result.verdict == "as-expected"


def test_errors_have_the_names_that_the_real_library_gets():
    clients = {
        "large": "produce: one, count: 1, size: 2KB, config: {message.max.bytes: 1000}",
        "strict": "consume: many, group: g, config: {auto.offset.reset: error}",
    }
    run = simulate(5, clients)
    assert errors(run, RecordFailed, "large") == {("MESSAGE_TOO_LARGE", "message.max.bytes=1000")}
    problems = {event.problem for _, event in traced(run, WorkloadFailed, "strict")}
    assert problems == {"cannot read many: AUTO_OFFSET_RESET"}


def test_copies_that_a_broker_reads_after_their_records_expired_have_a_cause():
    text = """
    lab: v2
    name: late
    duration: 12s
    cluster: {brokers: 2, controllers: 1, topics: {t: {replicas: [[b1, b2]]}}}
    clients:
      p: {produce: t, rate: 6/s, library: librdkafka, config: {socket.timeout.ms: 1000, message.timeout.ms: 4000}}
    steps: [{at: 1s, hold: p -> b1, apis: [Produce], for: 9s}]
    """
    result = run_in("sim", make_plan(read_document(text)), 1, "").result
    assert result.duplicates and result.verdict == "as-expected"
