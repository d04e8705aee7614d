"""`cluster.watch` gives the same history for each library, and leaves the client's behavior as it was."""

import asyncio
import gc
import os
import pickle
import signal
import subprocess
import sys
import time
from contextlib import closing, contextmanager, nullcontext
from types import SimpleNamespace

import aiokafka
import confluent_kafka
import kafka
import pytest

import fencepost
from fencepost.base.trace.recorder import Recorder, checksum_of
from fencepost.lab.supervisor.client import send_command
from fencepost.testing.watching import outbox
from fencepost.testing.watching.libraries import watched

pytestmark = [pytest.mark.live, pytest.mark.thorough]

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
ORDERS = [b"tea", b"milk", b"rice"]


def confluent_aio():
    return pytest.importorskip("confluent_kafka.aio")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        with fencepost.Cluster(1, {"invoices": 1}, controllers=1, profile="steady", config=CONFIG) as started:
            yield started


@pytest.fixture
def topic(cluster, fencepost_group):
    cluster.mark()
    cluster.create_topic(fencepost_group)
    return fencepost_group


@pytest.fixture
def recorded(cluster, topic, monkeypatch):
    """Return a function that lists one field of the events of one kind."""
    events, encode = [], outbox._line

    def encode_and_keep(instance, event):
        events.append(event)
        return encode(instance, event)

    def values(kind, field):
        outbox.flush_histories(cluster.name)
        return [getattr(event, field) for event in events if event.kind == kind]

    monkeypatch.setattr(outbox, "_line", encode_and_keep)
    return values


def with_confluent(cluster, topic):
    producer = cluster.watch(confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap}))
    for order in ORDERS:
        producer.produce(topic, order)
    producer.flush()
    config = {"bootstrap.servers": cluster.bootstrap, "group.id": topic, "auto.offset.reset": "earliest"}
    with closing(cluster.watch(confluent_kafka.Consumer(config))) as consumer:
        consumer.subscribe([topic])
        cluster.processed(consumer.poll(30))
        consumer.seek(confluent_kafka.TopicPartition(topic, 0, 2))
        cluster.processed(consumer.consume(1, 30)[0])
        consumer.commit(asynchronous=False)


def with_kafka_python(cluster, topic):
    class Shop(kafka.KafkaProducer):
        def send(self, order):
            return super().send(topic, order)

    with closing(cluster.watch(Shop(bootstrap_servers=cluster.bootstrap))) as producer:
        for order in ORDERS:
            producer.send(order)
    options = {"bootstrap_servers": cluster.bootstrap, "group_id": topic, "auto_offset_reset": "earliest"}
    with closing(cluster.watch(cluster.watch(kafka.KafkaConsumer(topic, **options)))) as consumer:
        cluster.processed(next(consumer))
        consumer.seek(kafka.TopicPartition(topic, 0), 2)
        cluster.processed(consumer.poll(30_000)[topic, 0][0])
        consumer.commit()


def with_confluent_subclasses(cluster, topic):
    class Shop(confluent_kafka.Producer):
        def produce(self, order):
            super().produce(topic, order)

    class Orders(confluent_kafka.Consumer):
        def __next__(self):
            return self.poll(30)

    producer = cluster.watch(Shop({"bootstrap.servers": cluster.bootstrap}))
    for order in ORDERS:
        producer.produce(order)
    producer.flush()
    config = {"bootstrap.servers": cluster.bootstrap, "group.id": topic, "auto.offset.reset": "earliest"}
    with closing(cluster.watch(Orders(config))) as consumer:
        consumer.subscribe([topic])
        cluster.processed(next(consumer))
        consumer.seek(confluent_kafka.TopicPartition(topic, 0, 2))
        cluster.processed(next(consumer))
        consumer.commit(asynchronous=False)


def with_confluent_asyncio(cluster, topic):
    async def main():
        async with cluster.watch(confluent_aio().AIOProducer({"bootstrap.servers": cluster.bootstrap})) as producer:
            for order in ORDERS:
                await producer.produce(topic, order)
        config = {"bootstrap.servers": cluster.bootstrap, "group.id": topic, "auto.offset.reset": "earliest"}
        async with cluster.watch(confluent_aio().AIOConsumer(config)) as consumer:
            await consumer.subscribe([topic])
            cluster.processed(await consumer.poll(30))
            await consumer.seek(confluent_kafka.TopicPartition(topic, 0, 2))
            cluster.processed((await consumer.consume(1, 30))[0])
            await consumer.commit(asynchronous=False)

    asyncio.run(main())


def with_aiokafka(cluster, topic):
    async def main():
        async with cluster.aio.watch(aiokafka.AIOKafkaProducer(bootstrap_servers=cluster.bootstrap)) as producer:
            for order in ORDERS:
                await producer.send_and_wait(topic, order)
        options = {"bootstrap_servers": cluster.bootstrap, "group_id": topic, "auto_offset_reset": "earliest"}
        async with cluster.watch(aiokafka.AIOKafkaConsumer(topic, **options), options) as consumer:
            cluster.processed(await anext(consumer))
            consumer.seek(aiokafka.TopicPartition(topic, 0), 2)
            cluster.processed(await consumer.getone())
            await consumer.commit()

    asyncio.run(main())


@pytest.mark.parametrize(
    "application", [with_confluent, with_confluent_subclasses, with_confluent_asyncio, with_kafka_python, with_aiokafka]
)
@pytest.mark.extended_except(r"(confluent|asyncio|python|aiokafka)\]")
def test_history_of_a_consumer_that_seeks_past_a_record(cluster, topic, recorded, application):
    application(cluster, topic)
    assert recorded("SendCalled", "checksum") == [checksum_of(None, order) for order in ORDERS]
    assert recorded("SendEnded", "offset") == [0, 1, 2]
    assert recorded("AssignmentChanged", "partitions") == [(f"{topic}-0",)]
    assert recorded("RecordsPolled", "offsets") == [(0,), (2,)]
    assert recorded("SeekCalled", "offset") == [2]
    assert recorded("CommitEnded", "error") == [""]
    cluster.check("no-lost-acks", "no-duplicates", "acked == 3")
    with pytest.raises(fencepost.CheckFailed, match="1 skipped"):
        cluster.check("worked-at-least-once")


@pytest.mark.parametrize("kind", [confluent_kafka.Producer, confluent_kafka.SerializingProducer])
def test_confluent_producer_keeps_its_callbacks_and_errors(cluster, topic, recorded, kind):
    calls = []
    config = {"bootstrap.servers": cluster.bootstrap, "on_delivery": lambda *_: calls.append("default")}
    with pytest.raises(TypeError, match=r"watch\(producer, config\)"):
        cluster.watch(kind(config))
    producer = cluster.watch(kind(config), config)
    producer.produce(topic, value="tea")
    producer.produce(topic, value="milk", on_delivery=lambda *_: calls.append("named"))
    producer.produce(topic, "a", "b", 0, lambda *_: calls.append("positional"))
    with pytest.raises(confluent_kafka.KafkaException):
        producer.produce(topic, value=bytes(2_000_000))
    producer.flush()
    assert isinstance(producer, kind)
    assert len(producer) == 0
    assert calls == ["default", "named", "positional"]
    assert recorded("SendEnded", "error") == ["MSG_SIZE_TOO_LARGE", "", "", ""]


def test_delivery_callback_that_a_wrapper_added_is_called(cluster, topic):
    reports = []

    class Shop(confluent_kafka.Producer):
        def __init__(self, config):
            self.serializer = str.encode
            super().__init__(config | {"on_delivery": self.on_delivery, "error_cb": print})

        def on_delivery(self, error, message):
            reports.append(error.name())

    config = {"bootstrap.servers": cluster.bootstrap}
    producer = cluster.watch(Shop(config), config)
    cluster.fail("b1", apis=["Produce"], error="MESSAGE_TOO_LARGE", count=1)
    producer.produce(topic, b"tea")
    producer.flush()
    assert reports == ["MSG_SIZE_TOO_LARGE"]


def test_other_callback_of_a_wrapper_is_not_called_on_delivery(cluster, topic):
    errors = []
    producer = cluster.watch(confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap}, error_cb=errors.append))
    producer.produce(topic, b"tea")
    assert (producer.flush(), errors) == (0, [])


def test_producer_that_reports_only_errors_has_its_acknowledgements_recorded(cluster, topic, recorded):
    reports = []
    config = {"bootstrap.servers": cluster.bootstrap, "delivery.report.only.error": True}
    producer = cluster.watch(confluent_kafka.Producer(config))
    producer.produce(topic, b"tea", on_delivery=lambda *report: reports.append(report))
    producer.flush()
    assert (reports, recorded("SendEnded", "outcome")) == ([], ["acknowledged"])


def test_only_the_same_record_repeats_a_send_that_a_full_queue_rejected(cluster, topic, recorded):
    config = {"bootstrap.servers": cluster.bootstrap, "queue.buffering.max.messages": 1}
    producer = cluster.watch(confluent_kafka.Producer(config))
    producer.produce(topic, b"tea")
    for order in (b"milk", b"rice"):
        with pytest.raises(BufferError):
            producer.produce(topic, order)
    producer.flush()
    producer.produce(topic, b"rice")
    producer.flush()
    assert recorded("SendRepeated", "serial") == [2]


def test_record_that_cannot_be_deserialized_was_polled(cluster, topic, recorded):
    write_order(cluster, topic)
    config = {"bootstrap.servers": cluster.bootstrap, "group.id": topic, "value.deserializer": lambda *_: 1 / 0}
    with closing(cluster.watch(confluent_kafka.DeserializingConsumer(config))) as consumer:
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
        with pytest.raises(confluent_kafka.error.ValueDeserializationError):
            consumer.poll(30)
    assert recorded("RecordsPolled", "offsets") == [(0,)]


_KILLED_CONSUMER = """
import os, pickle, signal, sys
from confluent_kafka import Consumer

cluster, topic = pickle.load(sys.stdin.buffer)
config = {"bootstrap.servers": cluster.bootstrap, "group.id": topic, "auto.offset.reset": "earliest"}
consumer = cluster.watch(Consumer(config), config)
consumer.subscribe([topic])
for _ in range(3000):
    consumer.poll(30)
os.kill(os.getpid(), signal.SIGKILL)
"""


def test_polls_of_a_process_that_is_killed_reach_the_trace(cluster, topic):
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap})
    for _ in range(4000):
        producer.produce(topic, b"tea")
    producer.flush()
    killed = subprocess.run([sys.executable, "-c", _KILLED_CONSUMER], input=pickle.dumps((cluster, topic)), check=False)
    assert killed.returncode == -signal.SIGKILL
    [group] = cluster.check("no-lost-acks")["groups"]
    assert (group["delivered"], group["pending"]) == (3000, 1000)


def test_confluent_batch_is_recorded_and_keeps_its_callbacks_and_errors(cluster, topic, recorded):
    calls = []
    producer = cluster.watch(confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap}))
    messages = [
        {"value": "tea"},
        {"value": bytes(2_000_000)},
        {"value": "milk", "callback": lambda *_: calls.append(2)},
    ]
    assert producer.produce_batch(topic, messages, on_delivery=lambda *_: calls.append(0)) == 2
    producer.flush()
    assert calls == [0, 2]
    assert list(map(list, messages)) == [["value"], ["value", "_error"], ["value", "callback"]]
    assert recorded("SendEnded", "error") == ["MSG_SIZE_TOO_LARGE", "", ""]
    cluster.check("no-lost-acks", "acked == 2")


@pytest.mark.filterwarnings("ignore:per-key-order passed")  # groups of earlier tests are still on the shared cluster
@pytest.mark.parametrize("is_late", [False, True])
def test_resend_is_recognized_despite_a_serializer(cluster, topic, is_late):
    config = {"bootstrap.servers": cluster.bootstrap, "value.serializer": lambda order, _: repr(order).encode()}
    producer = cluster.watch(confluent_kafka.SerializingProducer(config), config)
    with pytest.raises(confluent_kafka.KafkaException):
        producer.produce(topic, "ada", {"order": 0}, headers={"padding": bytes(2_000_000)})
    for number in (1, 0) if is_late else (0, 1):
        producer.produce(topic, "ada", {"order": number})
    producer.flush()
    with pytest.raises(fencepost.CheckFailed) if is_late else nullcontext():
        cluster.check("per-key-order")


def test_large_poll_and_seek_in_a_rebalance_callback_are_recorded(cluster, topic, recorded):
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap})
    for _ in range(40_001):
        producer.produce(topic, b"tea")
    producer.flush()
    config = {"bootstrap.servers": cluster.bootstrap, "group.id": topic}
    with closing(cluster.watch(confluent_kafka.Consumer(config))) as consumer:
        consumer.subscribe([topic], on_assign=lambda own, _: own.assign([confluent_kafka.TopicPartition(topic, 0, 1)]))
        assert len(consumer.consume(40_000, 60)) == 40_000
    assert recorded("SeekCalled", "offset") == [1]
    assert sum(map(len, recorded("RecordsPolled", "offsets"))) == 40_000


def test_unsent_history_fails_the_next_check_and_not_the_client(cluster, topic, monkeypatch):
    def fail(*_, **__):
        raise fencepost.LabError("It is unreachable.", "")

    outbox.close_histories(cluster.name)
    monkeypatch.setattr(outbox, "open_stream", fail)
    producer = cluster.watch(confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap}))
    producer.produce(topic, b"tea")
    assert producer.flush() == 0
    with pytest.raises(fencepost.LabError, match="incomplete"):
        cluster.check()
    outbox.close_histories(cluster.name)
    assert pickle.loads(pickle.dumps(cluster)).is_true("acked == 1")


def shop_config(cluster):
    return {"bootstrap.servers": cluster.bootstrap, "client.id": "shop"}


def test_instance_that_is_watched_without_its_config_counts_for_its_client_id(cluster, topic):
    config = shop_config(cluster)
    named, unnamed = (cluster.watch(confluent_kafka.Producer(config), given) for given in (config, None))
    with pytest.raises(confluent_kafka.KafkaException):
        unnamed.produce(topic, bytes(2_000_000))
    with cluster.hold("clients -> brokers", apis=["Produce"], optional=True):
        unnamed.produce(topic, b"tea")
        time.sleep(1)  # the record's delay
    unnamed.flush()
    named.produce(topic, b"milk")
    named.flush()
    cluster.check("failed(shop) == 1")
    with pytest.raises(fencepost.CheckFailed):
        cluster.check("delay(shop) < 500ms")


@pytest.mark.parametrize("value", ["outage", "delay"])
def test_limit_is_inconclusive_if_only_one_instance_of_a_client_id_is_watched(cluster, topic, value):
    config = shop_config(cluster)
    for producer in (cluster.watch(confluent_kafka.Producer(config), config), confluent_kafka.Producer(config)):
        producer.produce(topic, b"tea")
        producer.flush()
    with pytest.raises(fencepost.Inconclusive, match=r"no\s+history"):
        cluster.check(f"{value}(shop) < 10m")


@contextmanager
def supervisor_suspended(cluster):
    supervisor = send_command(cluster.name, "ps")["supervisor_pid"]
    os.kill(supervisor, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(supervisor, signal.SIGCONT)


def test_send_precedes_its_append_although_the_supervisor_reads_it_late(cluster, topic):
    config = shop_config(cluster)
    producer = cluster.watch(confluent_kafka.Producer(config), config)
    with supervisor_suspended(cluster):
        producer.produce(topic, b"tea")
        producer.flush()
    cluster.check("outage(shop) < 10m", "delay(shop) < 10m")


@contextmanager
def frozen_clock():
    now_ns = time.monotonic_ns()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(time, "monotonic_ns", lambda: now_ns)
        patch.setattr(time, "monotonic", lambda: now_ns / 1e9)
        yield


@pytest.mark.parametrize("clock", [nullcontext, frozen_clock])
@pytest.mark.extended_except("frozen_clock")
def test_delay_is_measured_although_the_supervisor_reads_it_late(cluster, topic, clock):
    config = shop_config(cluster) | {"linger.ms": 500}
    producer = cluster.watch(confluent_kafka.Producer(config), config)
    producer.produce(topic, b"tea")
    producer.flush()
    cluster.check("acked(shop) == 1")
    with supervisor_suspended(cluster), clock():
        producer.produce(topic, b"milk")
        while len(producer):  # a flush would end the lingering
            producer.poll(0.05)
    with pytest.raises(fencepost.CheckFailed):
        cluster.check("delay(shop) < 400ms")


@pytest.mark.parametrize("debug", [False, True])
def test_rejections_that_an_asyncio_producer_reports_are_failed_sends(cluster, topic, debug):
    async def main():
        async with cluster.watch(confluent_aio().AIOProducer(shop_config(cluster)), shop_config(cluster)) as producer:
            futures = [await producer.produce(topic, value) for value in (b"tea", bytes(2_000_000))]
            futures.append(await producer.produce(topic, b"milk", partition=7))
            await producer.flush()
            return [future.exception() is None for future in futures]

    assert asyncio.run(main(), debug=debug) == [True, False, False]
    cluster.check("acked(shop) == 1", "failed(shop) == 2", "unknown(shop) == 0")


def test_batch_that_is_sent_again_after_a_full_queue_has_not_failed(cluster, topic):
    config = shop_config(cluster) | {"queue.buffering.max.messages": 1}
    producer = cluster.watch(confluent_kafka.Producer(config), config)
    for first in range(len(ORDERS)):
        assert producer.produce_batch(topic, [{"value": order} for order in ORDERS[first:]]) == 1
        producer.flush()
    cluster.check("acked(shop) == 3", "failed(shop) == 0")


def test_subclass_that_intercepts_attributes_is_recorded(cluster, topic, recorded):
    class Shop(confluent_kafka.Producer):
        def __getattr__(self, name):
            return "anything"

        def __setattr__(self, name, value):
            raise AttributeError("frozen")

    producer = cluster.watch(Shop(shop_config(cluster)))
    producer.produce(topic, b"tea")
    producer.flush()
    assert recorded("SendEnded", "offset") == [0]


# librdkafka's threads resolve names. If one holds the C library's resolver lock during a fork, the child never
# connects. So the parent is a new process, and its client runs on the thread that forks.
_FORKING_PRODUCER = """
import asyncio, multiprocessing, os, pickle, sys
import aiokafka, confluent_kafka

cluster, topic = pickle.load(sys.stdin.buffer)

def close_copy_and_send(inherited):
    inherited._fencepost.closed()  # as kafka-python's destructor does
    config = {"bootstrap.servers": cluster.bootstrap, "client.id": "shop"}
    producer = cluster.watch(confluent_kafka.Producer(config), config)
    for _ in range(3000):
        producer.produce(topic, b"tea")
    producer.flush()
    try:
        producer.produce(topic, bytes(2_000_000))
    finally:
        os._exit(0)

async def main():
    options = {"bootstrap_servers": cluster.bootstrap, "client_id": "parent"}
    async with cluster.watch(aiokafka.AIOKafkaProducer(**options), options) as inherited:
        acknowledgement = await inherited.send(topic, b"milk")
        child = multiprocessing.get_context("fork").Process(target=close_copy_and_send, args=(inherited,))
        child.start()
        child.join()
        await acknowledgement

asyncio.run(main())
"""


def test_forked_child_loses_no_event_and_does_not_close_the_history_of_its_parent(cluster, topic):
    subprocess.run([sys.executable, "-c", _FORKING_PRODUCER], input=pickle.dumps((cluster, topic)), check=True)
    cluster.check("acked(shop) == 3000", "failed(shop) == 1", "acked(parent) == 1", "delay(parent) < 10m")


def test_other_objects_are_rejected(cluster):
    with pytest.raises(TypeError, match="not dict"):
        cluster.watch({})


@pytest.mark.parametrize(("watches", "error"), [(True, fencepost.CheckFailed), (False, fencepost.Inconclusive)])
def test_work_in_an_aborted_transaction_is_no_pass(cluster, topic, watches, error):
    watch = cluster.watch if watches else lambda client: client
    servers = {"bootstrap.servers": cluster.bootstrap}
    shop = confluent_kafka.Producer(servers)
    for order in ORDERS[:2]:
        shop.produce(topic, order)
    shop.flush()
    producer = watch(confluent_kafka.Producer(servers | {"transactional.id": topic}))
    producer.init_transactions()
    config = servers | {"group.id": topic, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    with closing(watch(confluent_kafka.Consumer(config))) as consumer:
        consumer.subscribe([topic])
        for end in (producer.abort_transaction, producer.commit_transaction):
            order = consumer.poll(30)
            producer.begin_transaction()
            producer.produce("invoices", order.value())
            producer.flush()
            cluster.processed(order)
            positions = consumer.position(consumer.assignment())
            producer.send_offsets_to_transaction(positions, consumer.consumer_group_metadata())
            end()
    cluster.wait(f"committed({topic}) == 2")
    with pytest.raises(error):
        cluster.verify(group=topic, input=topic, timeout="100ms")


def watched_consumer(cluster, topic, group):
    config = {"group.id": group, "client.id": group[-20:], "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = cluster.watch(confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap} | config), config)
    consumer.subscribe([topic])
    return closing(consumer)


def write_order(cluster, topic):
    shop = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap})
    shop.produce(topic, b"tea")
    shop.flush()


@contextmanager
def transaction(cluster, consumer, *, commits):
    """Bill the next order."""
    config = {"bootstrap.servers": cluster.bootstrap, "transactional.id": "billing"}
    producer, order = cluster.watch(confluent_kafka.Producer(config), config), consumer.poll(30)
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("invoices", f"{order.topic()}@{order.offset()}")
    producer.flush()
    cluster.processed(order, group=order.topic())
    yield
    producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
    (producer.commit_transaction if commits else producer.abort_transaction)()


def test_abort_does_not_undo_the_work_of_another_group(cluster, topic):
    write_order(cluster, topic)
    with watched_consumer(cluster, topic, topic) as billing, watched_consumer(cluster, topic, "audit") as audit:
        with transaction(cluster, billing, commits=False):
            cluster.processed(audit.poll(30), group="audit")
        audit.commit(asynchronous=False)
    cluster.verify(group="audit", input=topic, guarantee="exactly-once")


def test_work_on_the_input_of_an_earlier_test_does_not_replace_aborted_work(cluster, topic):
    write_order(cluster, topic)
    cluster.mark()
    write_order(cluster, topic)
    with watched_consumer(cluster, topic, topic) as billing:
        for commits in (True, False):
            with transaction(cluster, billing, commits=commits):
                pass
    with pytest.raises(fencepost.Inconclusive, match=r"work\s+on\s+1\s+record"):
        cluster.verify(group=topic, input=topic, timeout="100ms")


@pytest.mark.parametrize("times", [0, 2])
def test_goal_ignores_a_skip_or_a_repeat_of_an_earlier_tests_input(cluster, topic, times):
    write_order(cluster, topic)
    cluster.mark()
    write_order(cluster, topic)
    with watched_consumer(cluster, topic, topic) as billing:
        for order in [*times * [billing.poll(30)], billing.poll(30)]:
            cluster.processed(order, group=topic)
        billing.commit(asynchronous=False)
    cluster.verify(group=topic, input=topic, guarantee="exactly-once")


def test_asyncio_still_warns_of_a_failed_send_that_is_never_awaited(cluster, topic, caplog):
    async def send():
        async with cluster.watch(aiokafka.AIOKafkaProducer(bootstrap_servers=cluster.bootstrap)) as producer:
            await producer.send(topic, b"tea")

    cluster.fail("b1", apis=["Produce"], error="MESSAGE_TOO_LARGE", count=1)
    asyncio.run(send())
    gc.collect()
    assert "Future exception was never retrieved" in caplog.text


def test_transactions_of_kafka_python_are_recorded(cluster, topic, recorded):
    with closing(
        cluster.watch(kafka.KafkaProducer(bootstrap_servers=cluster.bootstrap, transactional_id=topic))
    ) as own:
        own.init_transactions()
        own.begin_transaction()
        own.send(topic, b"tea").get()
        own.send_offsets_to_transaction({kafka.TopicPartition(topic, 0): kafka.OffsetAndMetadata(1, "", -1)}, topic)
        own.commit_transaction()
    assert recorded("OffsetsSent", "group") == [topic]
    assert recorded("TransactionFinished", "outcome") == ["committed"]


def watched_without_brokers(client):
    events = []
    return watched(client, None, lambda opened: Recorder(events.append, opened)), events


@pytest.mark.skipif(not hasattr(confluent_kafka.Producer, "__enter__"), reason="this release has no `with` support")
def test_proxy_of_a_client_in_c_behaves_like_it_and_records_the_end_of_a_block():
    client = confluent_kafka.Producer({})
    proxy, events = watched_without_brokers(client)
    assert repr(proxy) == repr(client)
    with pytest.raises(AttributeError):
        proxy.name = "shop"
    with proxy as entered:
        assert entered is proxy
    assert events[-1].kind == "ClientClosed"


@pytest.mark.parametrize("is_same_object", [True, False])
def test_rejected_send_of_an_object_is_repeated_only_by_the_same_object(is_same_object):
    config = {"queue.buffering.max.messages": 1, "value.serializer": lambda order, _: repr(order).encode()}
    producer, events = watched_without_brokers(confluent_kafka.SerializingProducer(config))
    order = SimpleNamespace(id=2)  # it is not plain data, so it has no checksum
    producer.produce("orders", value=SimpleNamespace(id=1))
    for value in (order, order if is_same_object else SimpleNamespace(id=2)):
        with pytest.raises(BufferError):
            producer.produce("orders", value=value)
    producer.purge()
    producer.flush()
    assert ("SendRepeated" in [event.kind for event in events]) == is_same_object
