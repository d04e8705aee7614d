"""A built-in client without `config` has its library's defaults, except where the manual says otherwise."""

import ctypes

import confluent_kafka
import pytest

from fencepost.client.network import NetworkClient
from fencepost.scenario import make_plan, read_document, run_in
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.librdkafka_configs import PROPERTIES
from fencepost.scenario.workloads.libraries import librdkafka_clients

JAVA_COMMON = """
connections.max.idle.ms=540000 metadata.max.age.ms=300000 metadata.recovery.rebootstrap.trigger.ms=300000
metadata.recovery.strategy=rebootstrap reconnect.backoff.max.ms=1000 reconnect.backoff.ms=50 request.timeout.ms=30000
retry.backoff.max.ms=1000 retry.backoff.ms=100 socket.connection.setup.timeout.max.ms=30000
socket.connection.setup.timeout.ms=10000
"""
"""These tables have the defaults of Kafka 4.2.0's `ProducerConfig` and `ConsumerConfig`."""
JAVA_PRODUCER = f"""{JAVA_COMMON}
acks=all batch.size=16384 buffer.memory=33554432 compression.gzip.level=-1 compression.lz4.level=9 compression.type=none
compression.zstd.level=3 delivery.timeout.ms=120000 enable.idempotence=true linger.ms=5 max.block.ms=60000
max.in.flight.requests.per.connection=5 max.request.size=1048576 partitioner.adaptive.partitioning.enable=true
partitioner.ignore.keys=false retries=2147483647 transaction.timeout.ms=60000 transactional.id=none
"""
JAVA_FETCHER = f"""{JAVA_COMMON}
allow.auto.create.topics=true check.crcs=true client.rack= default.api.timeout.ms=60000 fetch.max.bytes=52428800
fetch.max.wait.ms=500 fetch.min.bytes=1 group.id=none max.partition.fetch.bytes=1048576 max.poll.interval.ms=300000
max.poll.records=500
"""
JAVA_CONSUMER = f"""{JAVA_FETCHER}
auto.commit.interval.ms=5000 auto.offset.reset=latest enable.auto.commit=true exclude.internal.topics=true
group.instance.id=none group.protocol=classic group.remote.assignor=none heartbeat.interval.ms=3000
isolation.level=read_uncommitted partition.assignment.strategy=range,cooperative-sticky session.timeout.ms=45000
"""
JAVA_SHARE_CONSUMER = f"{JAVA_FETCHER} share.acknowledgement.mode=implicit"

SCENARIO = """
lab: v2
name: defaults
duration: 1s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {t: {partitions: 1}}}
clients:
  producer: {produce: t, count: 1}
  transactional: {produce: t, count: 1, transactional-id: x, transaction: 100ms}
  reader: {consume: t}
  member: {consume: t, group: g}
  manual: {consume: t, group: m, commit: after}
  share: {consume: t, share-group: s}
  releasing: {consume: t, share-group: r, release: 1%}
  rd-producer: {produce: t, count: 1, library: librdkafka}
  rd-reader: {consume: t, library: librdkafka}
  rd-member: {consume: t, group: h, library: librdkafka}
"""


@pytest.fixture(scope="module")
def effective():
    """The config with which each workload of a run connects, by its name."""
    configs, create = {}, NetworkClient.__init__

    def record(network, config, *arguments):
        configs.setdefault(config.client_id, config)
        create(network, config, *arguments)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(NetworkClient, "__init__", record)
        run_in("sim", make_plan(read_document(SCENARIO)), 1, "")
    return configs


def parsed(table):
    return dict(pair.split("=") for pair in table.split())


def values(config, names):
    return {name: str(getattr(config, name.replace(".", "_"))).lower() for name in names}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "defaults", "differences"),
    [
        ("producer", JAVA_PRODUCER, ""),
        ("transactional", JAVA_PRODUCER, "transactional.id=x"),
        ("reader", JAVA_CONSUMER, "enable.auto.commit=false"),  # as in Java, without a group
        ("member", JAVA_CONSUMER, "group.id=g"),
        ("manual", JAVA_CONSUMER, "group.id=m enable.auto.commit=false"),
        ("share", JAVA_SHARE_CONSUMER, "group.id=s"),
        ("releasing", JAVA_SHARE_CONSUMER, "group.id=r share.acknowledgement.mode=explicit"),
    ],
    ids=lambda value: value if value.isalpha() else "",
)
def test_java_client_differs_only_in_what_its_keys_state(effective, name, defaults, differences):
    config = effective[name]
    assert values(config, config.names()) == parsed(f"{defaults} {differences} client.id={name}")


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["rd-producer", "rd-reader", "rd-member"])
def test_model_of_librdkafka_takes_every_number_from_that_library(effective, name):
    config = effective[name]
    for _, spelled in config.spellings:
        own, value = spelled.split("=")
        assert value == PROPERTIES[own].default, own
    from_librdkafka = {field for field, _ in config.spellings}
    numbers = {name for name, value in values(config, config.names()).items() if value.lstrip("-").isdecimal()}
    if name == "rd-producer":  # it never blocks, and has neither compression nor transactions
        unused = {"max.block.ms", "transaction.timeout.ms", "acks"}
        assert {name for name in numbers - from_librdkafka if "compression" not in name} <= unused
    else:
        unlimited = {"default.api.timeout.ms", "max.poll.records"}
        assert numbers - from_librdkafka == unlimited
        assert min(map(int, values(config, unlimited).values())) > 2**31


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"produce": "t"}, {"acks": "all"}),
        ({"produce": "t", "transactional-id": "x", "transaction": "1s"}, {"acks": "all", "transactional.id": "x"}),
        ({"consume": "t", "group": "g"}, {"group.id": "g", "auto.offset.reset": "latest", "enable.auto.commit": True}),
        ({"consume": "t"}, {"group.id": "c", "auto.offset.reset": "latest", "enable.auto.commit": False}),
    ],
)
def test_real_librdkafka_gets_only_what_the_keys_state(keys, expected):
    client = Client.model_validate({"library": "librdkafka", **keys})
    given = (
        librdkafka_clients._producer_config(client)
        if client.writes
        else librdkafka_clients._consumer_config("c", client)
    )
    assert given == {"log_level": 0, **expected}


def installed_default(name):
    """Return a default of the installed librdkafka, or None if it has none. Its Python wrapper cannot read one."""
    library = ctypes.CDLL(confluent_kafka.cimpl.__file__)
    for kind in ("conf", "topic_conf"):
        new, get, destroy = (getattr(library, f"rd_kafka_{kind}_{verb}") for verb in ("new", "get", "destroy"))
        new.restype = ctypes.c_void_p
        defaults, value = ctypes.c_void_p(new()), ctypes.create_string_buffer(512)
        is_found = get(defaults, name.encode(), value, ctypes.byref(ctypes.c_size_t(len(value)))) == 0
        destroy(defaults)
        if is_found:
            return value.value.decode() or None
    return None


def test_table_of_librdkafka_has_the_defaults_of_the_installed_library():
    installed = {each.names[0]: installed_default(each.names[0]) for each in PROPERTIES.values()}
    different = {name: value for name, value in installed.items() if PROPERTIES[name].default not in (None, value)}
    assert different == {"auto.offset.reset": "largest"}, "only another word for latest"
