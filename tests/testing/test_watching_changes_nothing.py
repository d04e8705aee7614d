"""Every public method of every supported client behaves the same with and without `cluster.watch`.

Each script calls all of a client's methods, with valid and invalid arguments. It runs twice, on topics of its own, and
the results, errors and callbacks of the two runs must be equal. A method that a new release of a library adds fails the
test until a script calls it.
"""

import asyncio
import dataclasses
import inspect
import re
from itertools import count

import aiokafka
import confluent_kafka
import kafka
import pytest

import fencepost

confluent_aio = pytest.importorskip("confluent_kafka.aio")

pytestmark = [pytest.mark.live, pytest.mark.thorough]

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
TOO_LARGE = bytes(2_000_000)
_numbers = count(100)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        with fencepost.Cluster(1, controllers=1, profile="steady", config=CONFIG) as started:
            yield started


class Run:
    """Calls the methods of one client, and logs what the application would see. `topic` is also its group ID."""

    def __init__(self, cluster, client_class, *, watches):
        self.topic, self.bootstrap = f"name{next(_numbers)}", cluster.bootstrap
        self.log, self.called = [], set()
        self._cluster, self._class, self._watches = cluster, client_class, watches
        cluster.create_topic(self.topic)

    def write(self, *values):
        producer = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap})
        for value in values:
            producer.produce(self.topic, value)
        producer.flush()

    async def create(self, *arguments, **keywords):
        client = self._class(*arguments, **keywords)
        client = await client if inspect.isawaitable(client) else client
        self.client = self._cluster.watch(client) if self._watches else client
        self.log.append((isinstance(self.client, self._class), self.client.__class__.__name__, self.public_methods()))

    def public_methods(self):
        return {name for name in dir(self.client) if name[0] != "_" and callable(getattr(self._class, name, None))}

    def callback(self, *arguments):
        self.log.append(("callback", self._plain(arguments)))

    async def __call__(self, name, /, *arguments, **keywords):
        """Call a method, and log its result or its error."""
        return await self._call(name, arguments, keywords, self._plain)

    async def varying(self, name, /, *arguments, **keywords):
        """Call a method whose result depends on timing, and log only its type."""
        return await self._call(name, arguments, keywords, lambda result: type(result).__name__)

    async def _call(self, name, arguments, keywords, describe):
        self.called.add(name)
        method = getattr(self.client, name)
        try:
            result = method(*arguments, **keywords)
            result = await result if inspect.iscoroutine(result) else result
        except Exception as error:  # noqa: BLE001  # compared with the error of the other run
            self.log.append((name, "raised", type(error).__name__))
            return None
        self.log.append((name, inspect.iscoroutinefunction(method), describe(result)))
        return result

    def _plain(self, value):
        """Return a value without what differs between any two runs: names, times and addresses."""
        if value is self.client:
            return "the client"
        if isinstance(value, confluent_kafka.Message):
            return self._plain((value.topic(), value.partition(), value.offset(), value.value(), value.error()))
        if hasattr(value, "offset") and hasattr(value, "timestamp"):
            return value.offset, getattr(value, "value", None)
        if isinstance(value, dict):
            return self._plain(list(value.items()))
        if isinstance(value, list | tuple | set | frozenset):
            return [self._plain(item) for item in value]
        is_data = isinstance(value, str | bytes | int | confluent_kafka.TopicPartition | confluent_kafka.KafkaError)
        if is_data or value is None or dataclasses.is_dataclass(value):
            return re.sub(r"name\d+", "name", repr(value))
        return type(value).__name__


async def confluent_transactions(run):
    offsets = [confluent_kafka.TopicPartition(run.topic, 0, 1)]
    consumer = confluent_kafka.Consumer({"bootstrap.servers": run.bootstrap, "group.id": run.topic})
    await run("begin_transaction")
    await run("init_transactions", 30)
    await run("commit_transaction", 30)
    await run("begin_transaction", "extra")
    await run("begin_transaction")
    await run("send_offsets_to_transaction", "no list", None)
    await run("send_offsets_to_transaction", offsets, consumer.consumer_group_metadata(), 30)
    await run("abort_transaction", 30)
    await run("begin_transaction")
    consumer.close()


async def confluent_common(run):
    await run("list_topics", run.topic, 30)
    await run("cluster_id", 30)
    await run("set_sasl_credentials", "ada", "secret")


async def confluent_producer(run):
    def on_delivery(error, message):
        run.callback("default", error, message)

    await run.create({"bootstrap.servers": run.bootstrap, "transactional.id": run.topic, "on_delivery": on_delivery})
    await confluent_transactions(run)
    await run("produce", run.topic, value=b"tea")
    await run("produce", topic=run.topic, value="milk", key="ada", on_delivery=run.callback, timestamp=5)
    await run("produce", run.topic, b"a", b"b", 0, run.callback)
    await run("produce", run.topic, value=b"rice", callback=None, on_delivery=run.callback)
    await run("produce", run.topic, value=TOO_LARGE)
    await run("produce", run.topic, value=object())
    await run("produce", run.topic, partition=2**70)
    await run("produce")
    messages = [{"value": b"tea"}, {"value": TOO_LARGE}, {"value": b"milk", "callback": run.callback}]
    await run("produce_batch", run.topic, messages)
    run.log.append([list(message) for message in messages])
    await run("produce_batch", topic=run.topic, messages=[{"value": b"rice"}], on_delivery=run.callback)
    await run("produce_batch", run.topic, "no list")
    await run("produce_batch")
    await run("flush", timeout=30)
    await run("poll", 0)
    await run("commit_transaction", 30)
    await run("purge")
    await confluent_common(run)
    run.log.append((len(run.client), bool(run.client)))
    await run("close")
    await run("produce", run.topic, value=b"late")


async def confluent_asyncio_producer(run):
    await run.create({"bootstrap.servers": run.bootstrap, "transactional.id": run.topic})
    await confluent_transactions(run)
    stored = await run("produce", run.topic, value=b"tea", partition=0)
    await run("produce", run.topic, value=b"tea", headers={"a": b"b"})
    await run("produce")
    await run("flush")
    run.callback(await stored, len(run.client))
    await run("poll", 0)
    await run("commit_transaction", 30)
    await run("purge")
    await confluent_common(run)
    await run("close")


async def confluent_consumer(run):
    async def on_assign(*arguments):
        run.callback(*arguments)

    run.write(b"tea", b"milk", b"rice")
    config = {"bootstrap.servers": run.bootstrap, "group.id": run.topic, "auto.offset.reset": "earliest"}
    await run.create(config | {"enable.auto.commit": False, "enable.auto.offset.store": False, "fetch.wait.max.ms": 50})
    first, second = (confluent_kafka.TopicPartition(run.topic, 0, offset) for offset in (0, 1))
    is_async = inspect.iscoroutinefunction(run.client.poll)
    await run("subscribe", "no list")
    await run("seek", first)
    await run("assign", [second])
    await run("poll", 30)
    await run("assign", "no list")
    await run("assign")
    await run("unassign")
    await run("incremental_assign", [first])
    await run("poll", 30)
    await run("incremental_unassign", [first])
    await run("subscribe", [run.topic], on_assign=on_assign if is_async else run.callback)
    message = await run("poll", timeout=30)
    await run("poll", "no number")
    await run("consume", 2, 30)
    await run("store_offsets", message)
    await run("commit", asynchronous=False)
    await run("commit", offsets=[second], asynchronous=False)
    await run("commit", offsets="no list")
    await run("seek", second)
    await run("seek", "no partition")
    await run("poll", 30)
    for name in ("committed", "position", "pause", "resume", "offsets_for_times"):
        await run(name, [first])
    await run("get_watermark_offsets", first)
    await run("assignment")
    await run.varying("consumer_group_metadata")
    if not is_async:
        await run.varying("memberid")
    await confluent_common(run)
    await run("unsubscribe")
    await run("close")
    await run("poll", 0)


async def kafka_python_producer(run):
    await run.create(bootstrap_servers=run.bootstrap, transactional_id=run.topic)
    offsets = {kafka.TopicPartition(run.topic, 0): kafka.OffsetAndMetadata(1, "", -1)}
    await run("begin_transaction")
    await run("init_transactions")
    await run("begin_transaction")
    stored = await run("send", run.topic, b"tea", b"ada", [], 0, 5)
    await run("flush")
    run.callback(stored.get())
    await run("send", run.topic, "no bytes")
    await run("send")
    await run("send_offsets_to_transaction", offsets, run.topic)
    await run("send_offsets_to_transaction")
    await run("commit_transaction")
    await run("begin_transaction")
    await run("send", topic=run.topic, value=TOO_LARGE)
    await run("abort_transaction")
    await run("partitions_for", run.topic)
    await run("max_usable_produce_magic", (4, 2))
    await run.varying("bootstrap_connected")
    await run.varying("metrics")
    await run("close")
    await run("send", run.topic, b"late")


async def python_consumer_queries(run, partition):
    for name in ("committed", "position", "highwater", "pause"):
        await run(name, partition)
    await run("paused")
    await run("resume", partition)
    for name in ("beginning_offsets", "end_offsets"):
        await run(name, [partition])
    await run("offsets_for_times", {partition: 0})
    await run("partitions_for_topic", run.topic)
    await run("assignment")
    await run("subscription")
    await run.varying("topics")


async def kafka_python_consumer(run):
    run.write(b"tea", b"milk", b"rice")
    options = {"group_id": run.topic, "auto_offset_reset": "earliest", "enable_auto_commit": False}
    await run.create(bootstrap_servers=run.bootstrap, **options)
    partition = kafka.TopicPartition(run.topic, 0)
    await run("bootstrap")
    await run("seek", partition, 1)
    await run("assign", [partition])
    await run("poll", 30_000, max_records=1)
    await run("poll", -1)
    await run("commit")
    await run("commit", offsets={partition: kafka.OffsetAndMetadata(2, "", -1)})
    await run("commit", {partition: "no offset"})
    await run("seek_to_end")
    await run("seek_to_beginning", partition)
    await run("seek", partition=partition, offset=2)
    await run("seek", partition, -5)
    await run("__next__")
    await python_consumer_queries(run, partition)
    for name in ("commit_async", "bootstrap_connected", "metrics", "group_metadata"):
        await run.varying(name)
    await run("unsubscribe")
    await run("subscribe", [run.topic])
    await run("close")


async def aiokafka_producer(run):
    await run.create(bootstrap_servers=run.bootstrap, transactional_id=run.topic)
    await run("start")
    await run("send", run.topic, b"outside a transaction")
    await run("begin_transaction")
    run.callback(await (await run("send", run.topic, b"tea", b"ada", 0, 5)))
    await run("send_and_wait", topic=run.topic, value=b"milk")
    await run("send", run.topic, TOO_LARGE)
    await run("send")
    batch = await run("create_batch")
    batch.append(key=None, value=b"rice", timestamp=None)
    run.callback(await (await run("send_batch", batch, run.topic, partition=0)))
    await run("send_batch", batch, run.topic)
    await run("flush")
    await run("send_offsets_to_transaction", {aiokafka.TopicPartition(run.topic, 0): 1}, group_id=run.topic)
    await run("send_offsets_to_transaction", "no dictionary", run.topic)
    await run("commit_transaction")
    await run("abort_transaction")
    async with await run("transaction"):
        await run("send", run.topic, b"tea")
    await run("partitions_for", run.topic)
    await run("stop")
    await run("send", run.topic, b"late")


async def aiokafka_consumer(run):
    run.write(b"tea", b"milk", b"rice")
    options = {"group_id": run.topic, "auto_offset_reset": "earliest", "enable_auto_commit": False}
    await run.create(bootstrap_servers=run.bootstrap, fetch_max_wait_ms=50, **options)
    partition = aiokafka.TopicPartition(run.topic, 0)
    await run("start")
    await run("seek", partition, 1)
    await run("assign", [partition])
    await run("getone")
    await run("getmany", partition, timeout_ms=30_000, max_records=1)
    await run("getmany", max_records=0)
    await run("commit")
    await run("commit", offsets={partition: 1})
    await run("commit", "no dictionary")
    await run("seek_to_end")
    await run("seek_to_beginning", partition)
    await run("seek_to_beginning", "no partition")
    await run("seek_to_committed")
    await run("seek", partition=partition, offset=2)
    await run("__anext__")
    await python_consumer_queries(run, partition)
    await run("last_stable_offset", partition)
    await run.varying("last_poll_timestamp", partition)
    await run("unsubscribe")
    await run("subscribe", [run.topic])
    await run("stop")
    await run("getone")


SCRIPTS = {
    confluent_kafka.Producer: confluent_producer,
    confluent_kafka.SerializingProducer: confluent_producer,
    confluent_kafka.Consumer: confluent_consumer,
    confluent_kafka.DeserializingConsumer: confluent_consumer,
    confluent_aio.AIOProducer: confluent_asyncio_producer,
    confluent_aio.AsyncSerializingProducer: confluent_asyncio_producer,
    confluent_aio.AIOConsumer: confluent_consumer,
    confluent_aio.AsyncDeserializingConsumer: confluent_consumer,
    kafka.KafkaProducer: kafka_python_producer,
    kafka.KafkaConsumer: kafka_python_consumer,
    aiokafka.AIOKafkaProducer: aiokafka_producer,
    aiokafka.AIOKafkaConsumer: aiokafka_consumer,
}


def with_subclass(client_class):
    class Application(client_class):
        def own_method(self):
            return "own result"

    return Application


CLASSES = [
    *((client_class, False) for client_class in SCRIPTS),
    (confluent_kafka.Producer, True),
    pytest.param(confluent_kafka.Consumer, True, marks=pytest.mark.extended),
]


@pytest.mark.parametrize(("client_class", "is_subclassed"), CLASSES)
@pytest.mark.extended_except(r"\[(?!AsyncDeserializingConsumer)")
def test_every_public_method_behaves_the_same_when_watched(cluster, client_class, is_subclassed):
    used_class = with_subclass(client_class) if is_subclassed else client_class
    unwatched, watched = (Run(cluster, used_class, watches=watches) for watches in (False, True))
    for run in (unwatched, watched):
        asyncio.run(SCRIPTS[client_class](run))
        if is_subclassed:
            asyncio.run(run("own_method"))
    assert watched.log == unwatched.log
    assert unwatched.public_methods() - unwatched.called == set()
    cluster.mark()  # raises LabError if a history was invalid
