"""What is known about a deleted topic does not carry over to the next one with its name, but its clients do."""

from functools import cache

import pytest
from aiokafka import AIOKafkaConsumer, TopicPartition
from tests.lab.supervisor.observed_cluster import observed, reachable

from fencepost.analysis.cluster import deleted_names
from fencepost.analysis.views.frames import Frames
from fencepost.base.trace.shares import ShareEvent
from fencepost.scenario import make_plan, read_document, run_story

pytestmark = pytest.mark.thorough

DOCUMENT = """
lab: v2
name: recreated
duration: 1h
cluster:
  brokers: 2
  controllers: 1
  profile: fast
  topics: {orders: {replication-factor: 2}}
  config:
    auto.create.topics.enable: false
    group.initial.rebalance.delay.ms: 0
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
clients:
  shop: {produce: orders, rate: 5/s, config: {metadata.max.age.ms: 500}}
  solo: {consume: orders, config: {auto.offset.reset: earliest}}
"""


@cache
def brokers_trace(story, more_clients=""):
    document = read_document(DOCUMENT + more_clients)
    spec = make_plan(document).cluster
    trace = run_story(document, story, on="sim", seed=1).trace
    return spec, [traced for traced in trace if traced.node in spec.node_names]


async def recreate(lab, absence="1s", **options):
    await lab.delete_topic(topic="orders")
    await lab.sleep(absence)
    await lab.create_topic(topic="orders", replication_factor=2, **options)


def live_view(trace):
    frames = Frames()
    for traced in trace:
        list(frames.take([traced]))
        frames.forget_deleted(traced.time_us)
    return frames


@pytest.mark.extended
def test_read_wait_is_seen_below_the_old_position(tmp_path):
    async def story(lab):
        await lab.sleep("12s")
        await recreate(lab)
        await lab.sleep("3s")
        await lab.pause("solo")
        await lab.sleep("3s")
        await lab.heal()
        await lab.sleep("1s")

    _, recording, _ = observed(*brokers_trace(story), tmp_path)
    assert 2 < max(recording.read_waits_s.values()) < 3.5


@pytest.mark.parametrize("client", ["solo", "app"])
def test_lag_counts_records_below_the_old_position(client):
    lags = []

    async def story(lab):
        await lab.sleep("6s")
        async with AIOKafkaConsumer(
            "orders", bootstrap_servers="b1:9092", client_id="app", auto_offset_reset="earliest"
        ) as consumer:
            await consumer.getone()
        await lab.pause("solo")
        await recreate(lab)
        await lab.sleep("2s")
        lags.append(
            lab.state.consumer_lag(client) if client == "solo" else lab.state.fetch_lag(lab.state.observed[client])
        )
        lags.append(lab.state.acting_leader(("orders", 0)).high_watermark)

    brokers_trace(story)
    assert lags[0] == lags[1] > 0


@pytest.mark.extended
def test_share_consumer_catches_up_after_finishing_records_of_the_deleted_topic():
    lags = []

    async def story(lab):
        await lab.sleep("11s")
        await recreate(lab)
        await lab.sleep("12s")
        await lab.pause("worker")
        await lab.sleep("2s")
        await lab.kill("shop")
        lags.append(lab.state.consumer_lag("worker"))
        await lab.resume("worker")
        await lab.sleep("5s")
        lags.append(lab.state.consumer_lag("worker"))

    brokers_trace(
        story,
        "  burst: {produce: orders, rate: 100/s, count: 60, starts: 8s}\n"
        "  worker: {consume: orders, share-group: jobs, work: 100ms}\n",
    )
    assert 0 < lags[0] < 15 and lags[1] == 0


def test_late_commit_of_an_old_offset_hides_no_lag():
    lags = []

    async def story(lab):
        await lab.sleep("6s")
        partition = TopicPartition("orders", 0)
        async with AIOKafkaConsumer(bootstrap_servers="b1:9092", group_id="billing", enable_auto_commit=False) as late:
            late.assign([partition])
            old_end = await late.position(partition)
            await recreate(lab)
            await lab.sleep("2s")
            await late.commit({partition: old_end})
        lags.extend((lab.state.group_lag("billing"), lab.state.acting_leader(partition).high_watermark))

    brokers_trace(story)
    assert lags[0] == lags[1] > 0


def test_records_that_a_reset_skips_are_not_waiting(tmp_path):
    async def story(lab):
        await lab.sleep("6s")
        await lab.pause("newest")
        await recreate(lab)
        await lab.sleep("2s")
        await lab.kill("shop")
        await lab.resume("newest")
        await lab.sleep("5s")

    spec, trace = brokers_trace(story, "  newest: {consume: orders, config: {auto.offset.reset: latest}}\n")
    before_healing = [traced for traced in trace if traced.time_us < 13_000_000]
    _, recording, _ = observed(spec, before_healing, tmp_path)
    assert recording.unfetched == []


def test_restart_repeats_no_config_change(tmp_path):
    async def story(lab):
        for retention_ms in (100_000, 200_000):
            await recreate(lab, config={"retention.ms": retention_ms})
        await lab.delete_topic(topic="orders")
        await lab.restart("b2")
        await lab.sleep("3s")
        await lab.create_topic(topic="orders", config={"retention.ms": 300_000})
        await lab.sleep("1s")

    _, recording, _ = observed(*brokers_trace(story), tmp_path)
    changes = [changed["retention.ms"] for _, topic, changed in recording.config_changes if topic == "orders"]
    assert changes == ["100000", "200000", "300000"]


async def long_absence(lab):
    await lab.sleep("3s")
    await lab.delete_topic(topic="orders")
    for number in range(5):  # an idle cluster has no events, and so would forget nothing
        await lab.create_topic(topic=f"other-{number}")
        await lab.sleep("1s")
    await lab.create_topic(topic="orders", replication_factor=2)
    await lab.sleep("3s")


@pytest.fixture
def _forgets_at_once(monkeypatch):
    monkeypatch.setattr(deleted_names, "DELETED_NAME_AGE_US_MAX", 0)


@pytest.mark.usefixtures("_forgets_at_once")
def test_clients_are_recorded_once_if_a_forgotten_name_returns(tmp_path):
    log, recording, _ = observed(*brokers_trace(long_absence), tmp_path)
    assert not log.state.incarnations.deleted
    assert [client.client for client in (*recording.writers, *recording.readers)] == ["shop", "solo"]


@pytest.mark.usefixtures("_forgets_at_once")
def test_retry_withdraws_its_rejection_if_a_forgotten_name_returns():
    assert live_view(brokers_trace(long_absence)[1]).cluster.observed["shop"].outcomes.rejected == {"orders": 0}


def test_old_repeats_are_counted_but_not_drawn():
    async def story(lab):
        options = {"bootstrap_servers": "b1:9092", "group_id": "billing", "auto_offset_reset": "earliest"}
        await lab.sleep("2s")
        async with AIOKafkaConsumer("orders", **options) as consumer:
            for _ in range(2):
                await consumer.getmany(timeout_ms=5000)
                await consumer.commit()
                consumer.seek(TopicPartition("orders", 0), 0)
        await recreate(lab)
        async with AIOKafkaConsumer("orders", **options) as consumer:
            await consumer.getone()

    repeated = live_view(brokers_trace(story)[1]).state["repeated/orders-0/billing"]
    assert repeated["total"] > 0 and repeated["ranges"] == []


@pytest.mark.usefixtures("_forgets_at_once")
def test_share_group_keeps_only_the_window_of_the_living_topic():
    async def story(lab):
        await lab.sleep("7s")
        await recreate(lab, absence="10ms")
        await lab.sleep("7s")

    def topic_ids(events):
        return list(dict.fromkeys(event.topic_id for event in events))

    _, trace = brokers_trace(story, "  worker: {consume: orders, share-group: jobs}\n")
    _, living = topic_ids(traced.event for traced in trace if isinstance(traced.event, ShareEvent))
    assert topic_ids(value for value in reachable(live_view(trace)) if type(value) is ShareEvent) == [living]
