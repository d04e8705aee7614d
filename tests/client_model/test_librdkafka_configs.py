"""`library: librdkafka` takes that library's configs, with their meanings and defaults."""

from pathlib import Path

import confluent_kafka
import pytest
from tests.cli.in_process import run_in_process

from fencepost.scenario import ScenarioError, make_plan, read_document
from fencepost.scenario.language.keys.client_configs import ignored_client_configs
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import counterpart, definition, value_in_effect
from fencepost.scenario.language.keys.librdkafka_configs import PROPERTIES
from fencepost.scenario.language.planning.target_support import require_backend
from fencepost.scenario.workloads.libraries.librdkafka_model import consumer_config, producer_config

PRODUCER, MEMBER = "produce: orders", "consume: orders, group: g"


def planned(keys: str, steps: str = ""):
    cluster = "lab: v2\nname: t\nduration: 9s\ncluster: {topics: {orders: {partitions: 1}, out: {partitions: 1}}}\n"
    return make_plan(read_document(f"{cluster}clients: {{c: {{library: librdkafka, {keys}}}}}\nsteps: [{steps}]"))


def client(keys: str) -> Client:
    return planned(keys).clients["c"]


def test_defaults_are_those_of_librdkafka():
    producer, consumer = producer_config("c", client(PRODUCER)), consumer_config("c", client(MEMBER))
    assert (producer.enable_idempotence, producer.linger_ms, producer.delivery_timeout_ms) == (False, 5, 300_000)
    assert (producer.request_timeout_ms, producer.produce_timeout_ms) == (60_000, 30_000)
    assert (consumer.enable_auto_commit, consumer.auto_offset_reset, consumer.reads_committed) == (True, "latest", True)
    assert consumer.assignors == ["range", "roundrobin"]


@pytest.mark.parametrize(("value", "is_on"), [("1", True), ("t", True), ("T", True), ("0", False), ("F", False)])
def test_short_boolean_means_true_or_false(value, is_on):
    producer = client(f"{PRODUCER}, config: {{enable.idempotence: {value}}}")
    assert producer.is_idempotent == producer_config("c", producer).enable_idempotence == is_on
    member = client(f"{MEMBER}, config: {{enable.auto.commit: {value}, enable.auto.offset.store: {value}}}")
    assert (member.commits_automatically, member.stores_after_work) == (is_on, not is_on)


@pytest.mark.parametrize("name", ["message.timeout.ms", "delivery.timeout.ms"])
def test_limit_has_the_spelling_of_the_user(name):
    config = producer_config("c", client(f"{PRODUCER}, config: {{{name}: 900}}"))
    assert config.limit("delivery.timeout.ms") == f"{name}=900"
    assert config.limit("request.timeout.ms") == "socket.timeout.ms=60000"


@pytest.mark.parametrize(
    ("keys", "is_automatic", "may_skip"),
    [
        ("work: 1s", True, True),
        ("commit: after", False, False),
        ("commit: before", False, True),
        ("config: {enable.auto.commit: false}", False, False),
        ("config: {enable.auto.offset.store: false}", True, False),
    ],
)
def test_commit_key_and_own_offset_store_decide_what_is_committed(keys, is_automatic, may_skip):
    member = client(f"{MEMBER}, {keys}")
    assert (member.commits_automatically, member.commits_before_work) == (is_automatic, may_skip)


@pytest.mark.parametrize(
    ("keys", "config", "error", "valid"),
    [
        (PRODUCER, "buffer.memory: 1024", "counterpart is queue.buffering.max.kbytes", "queue.buffering.max.kbytes: 1"),
        (PRODUCER, "max.request.size: 2000", "counterpart is message.max.bytes", "message.max.bytes: 2000"),
        (MEMBER, "fetch.max.wait.ms: 9", "counterpart is fetch.wait.max.ms", "fetch.wait.max.ms: 9"),
        (MEMBER, "exclude.internal.topics: true", "has no counterpart", "check.crcs: true"),
        (PRODUCER, "socket.timeout: 900", "did you mean", "socket.timeout.ms: 900"),
        (PRODUCER, "sasl.password: x", "the run sets", "client.rack: x"),
        (PRODUCER, "request.required.acks: 1", "use the key acks", "message.send.max.retries: 1"),
        (PRODUCER, "socket.timeout.ms: 9", "from 10 to 300000", "socket.timeout.ms: 10"),
        (PRODUCER, "enable.idempotence: 2", "write true or false", "enable.idempotence: 1"),
        (PRODUCER, "enable.idempotence: 'yes'", "write true or false", "enable.idempotence: T"),
        (PRODUCER, "retries: 0.5", "write a number", "linger.ms: 0.5"),
        (PRODUCER, "partitioner: fnv1", "write consistent or", "partitioner: fnv1a_random"),
        (PRODUCER, "compression.codec: zip", "write none or", "compression.codec: inherit"),
        (f"{PRODUCER}, partitioner: sticky", "partitioner: fnv1a", "to one partition", "partitioner: random"),
        (PRODUCER, "linger.ms: 1, queue.buffering.max.ms: 2", "another name", "queue.buffering.max.ms: 2"),
        (PRODUCER, "linger.ms: 50, message.timeout.ms: 50", "at least 51", "linger.ms: 50, message.timeout.ms: 0"),
        (PRODUCER, "reconnect.backoff.ms: 10001", "at least 10001", "reconnect.backoff.ms: 10000"),
        (PRODUCER, "enable.idempotence: true, max.in.flight: 6", "at most 5", "max.in.flight: 6"),
        (PRODUCER, "enable.idempotence: true, retries: 0", "at least 1", "retries: 0"),
        (
            MEMBER,
            "max.poll.interval.ms: 9000",
            "at least 45000",
            "max.poll.interval.ms: 45000",
        ),
        (MEMBER, "receive.message.max.bytes: 52429311", "at least 52429312", "receive.message.max.bytes: 52429312"),
        (PRODUCER, "enable.gapless.guarantee: true", "needs enable.idempotence", "enable.gapless.guarantee: false"),
        (PRODUCER, "enable.idempotence: true, queuing.strategy: lifo", "needs fifo", "queuing.strategy: lifo"),
        (MEMBER, "auto.offset.reset: none", "write earliest or", "auto.offset.reset: error"),
        (MEMBER, "partition.assignment.strategy: sticky", "write range", "partition.assignment.strategy: range"),
        (MEMBER, "topic.blacklist: a", "need its default", "offset.store.method: broker"),
        (
            f"{PRODUCER}, transactional-id: t, transaction: 1s",
            "message.timeout.ms: 60001",
            "transaction.timeout.ms: 60000 must be at least 60001",
            "message.timeout.ms: 60000",
        ),
    ],
)
def test_wrong_config_is_rejected_and_its_neighbor_accepted(keys, config, error, valid):
    with pytest.raises(ScenarioError, match=f"(?i){error}"):
        planned(f"{keys}, config: {{{config}}}")
    assert client(f"{keys}, config: {{{valid}}}").config


@pytest.mark.parametrize(
    ("keys", "in_simulator", "elsewhere"),
    [
        (f"{PRODUCER}, config: {{request.timeout.ms: 900}}", "that is socket.timeout.ms=60000", True),
        (f"{PRODUCER}, config: {{request.timeout.ms: 900, socket.timeout.ms: 900}}", "", False),
        (f"{PRODUCER}, config: {{session.timeout.ms: 900}}", "it is for a consumer", True),
        (f"{PRODUCER}, config: {{statistics.interval.ms: 900}}", "statistics.interval.ms of c is ignored", True),
        (f"{PRODUCER}, config: {{socket.nagle.disable: false}}", "socket.nagle.disable of c is ignored", False),
        (f"{MEMBER}, config: {{max.poll.records: 9}}", "returns one record", True),
        (f"{MEMBER}, config: {{max.in.flight: 1}}", "max.in.flight of c is ignored", False),
        (f"{PRODUCER}, config: {{max.in.flight: 1}}", "", False),
        (f"{PRODUCER}, config: {{client.rack: a}}", "client.rack of c is ignored", False),
        (f"{MEMBER}, config: {{client.rack: a}}", "", False),
        (f"{PRODUCER}, keys: 9, config: {{partitioner: murmur2}}", "only to a list of keys", True),
        (f"{PRODUCER}, keys: [a], config: {{partitioner: murmur2}}", "", False),
        (f"{PRODUCER}, config: {{sticky.partitioning.linger.ms: 900}}", "needs partitioner: sticky", True),
        (f"{PRODUCER}, partitioner: sticky, config: {{sticky.partitioning.linger.ms: 900}}", "", False),
    ],
)
def test_config_without_the_expected_effect_is_named(keys, in_simulator, elsewhere):
    clients = planned(keys).clients
    assert [in_simulator in text for text in ignored_client_configs(clients)] == [True] * bool(in_simulator)
    assert any(ignored_client_configs(clients, is_simulated=False)) == elsewhere


@pytest.mark.parametrize(
    ("keys", "steps", "named"),
    [
        (f"{PRODUCER}, transactional-id: t, transaction: 1s", "", "transactions"),
        ("transact: orders, to: out", "", "transactions"),
        (f"{PRODUCER}, config: {{api.version.request: false, broker.version.fallback: 0.9.0}}", "", "api.version"),
        (f"{PRODUCER}, config: {{topic.metadata.refresh.fast.interval.ms: 1001}}", "", "fast.interval"),
        (f"{MEMBER}, config: {{coordinator.query.interval.ms: 599999}}", "", "coordinator.query"),
        (PRODUCER, "{at: 1s, rolling-restart: c, set: {config: {socket.max.fails: 3}}}", "socket.max.fails"),
    ],
)
def test_simulator_refuses_by_name_what_only_the_real_library_has(keys, steps, named):
    plan = planned(keys, steps)
    with pytest.raises(ScenarioError, match=f"{named}.*--on local"):
        require_backend(plan, "sim")
    require_backend(plan, "local")


@pytest.mark.parametrize(
    ("keys", "config"),
    [
        (PRODUCER, "socket.keepalive.enable: true"),
        (PRODUCER, "socket.max.fails: 1"),
        (PRODUCER, "api.version.request: false"),
        (PRODUCER, "topic.metadata.refresh.fast.interval.ms: 1000"),
        (PRODUCER, "topic.metadata.refresh.sparse: false"),
        (PRODUCER, "client.software.name: shop"),
        (PRODUCER, "coordinator.query.interval.ms: 1000"),
        (PRODUCER, "offset.store.method: file"),
        (MEMBER, "coordinator.query.interval.ms: 3600000"),
        (MEMBER, "enable.gapless.guarantee: true"),
    ],
)
def test_simulator_ignores_a_value_that_cannot_affect_a_run(keys, config):
    plan = planned(f"{keys}, config: {{{config}}}")
    require_backend(plan, "sim")
    (warning,) = ignored_client_configs(plan.clients)
    assert warning.startswith(f"{config.partition(':')[0]} of c is ignored")


@pytest.mark.parametrize(
    ("part", "options", "is_sound"),
    [
        ("clients: {c: {CLIENT, config: {socket.keepalive.enable: true}}}", "", True),
        ("clients: {c: {CLIENT, config: {socket.max.fails: 3}}}", "", False),
        ("clients: {c: {CLIENT, config: {socket.max.fails: 3}}}", "--on local", True),
        ("clients: {c: {CLIENT, config: {socket.max.fails: 3}}}, only: [local]", "", True),
        ("clients: {c: {CLIENT, transactional-id: t, transaction: 1s}}", "", False),
        ("clients: {c: {CLIENT, partitioner: sticky}}", "--on local", False),
        ("clients: {c: {CLIENT}}, variants: {v: {patch: {clients: {c: {config: {socket.max.fails: 3}}}}}}", "", False),
        ("clients: {c: {CLIENT}}, sweep: {vary: {clients/c/config/socket.max.fails: [1, 3]}}", "", False),
    ],
)
def test_validate_rejects_what_the_backend_cannot_run(tmp_path, part, options, is_sound):
    part = part.replace("CLIENT", f"library: librdkafka, {PRODUCER}")
    (tmp_path / "s.yaml").write_text(f"{{lab: v2, name: s, cluster: {{topics: {{orders: {{}}}}}}, {part}}}")
    result = run_in_process("validate", "s.yaml", *options.split(), directory=tmp_path)
    assert (result.returncode, "--on" in result.stderr) == ((0, False) if is_sound else (2, True))


def test_validate_chooses_the_backend_of_each_variant_as_run_does(tmp_path):
    (tmp_path / "s.yaml").write_text(f"""
lab: v2
name: s
cluster: {{topics: {{orders: {{}}, out: {{}}}}}}
clients: {{c: {{library: librdkafka, {PRODUCER}, partitioner: sticky}}}}
sweep: {{vary: {{acks: [1, all]}}}}
variants:
  real: {{patch: {{clients: {{c: null, app: {{run: [app], verify: {{input: orders, output: out}}}}}}}}}}
""")
    result = run_in_process("validate", "s.yaml", directory=tmp_path)
    assert result.returncode == 0, result.stderr


def test_sticky_partitioner_needs_the_simulator():
    with pytest.raises(ScenarioError, match="--on sim"):
        require_backend(planned(f"{PRODUCER}, partitioner: sticky"), "local")


def test_inherited_codec_is_none():
    assert (
        producer_config("c", client(f"{PRODUCER}, config: {{compression.codec: inherit}}")).compression_type == "none"
    )


def test_configs_that_the_manual_gives_for_node_are_simulated():
    section = (Path(__file__).parents[2] / "docs/reference/runs.md").read_text().partition("### Wrappers")[2]
    example = section.partition("```yaml")[2].partition("```")[0]
    plan = make_plan(read_document(f"lab: v2\nname: node\ncluster: {{topics: {{orders: {{}}}}}}\n{example}"))
    require_backend(plan, "sim")
    assert len(plan.clients) == 2 and not list(ignored_client_configs(plan.clients))


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize("partitioner", ["consistent", "murmur2_random", "fnv1a", "fnv1a_random"])
def test_keys_go_where_the_installed_library_sends_them(partitioner):
    producer = confluent_kafka.Producer({"test.mock.num.brokers": 1, "partitioner": partitioner, "log_level": 0})
    count, placed = len(producer.list_topics("t", 30).topics["t"].partitions), {}
    for key in (f"key-{number}".encode() for number in range(40)):
        producer.produce("t", key=key, on_delivery=lambda _, sent: placed.update({sent.key(): sent.partition()}))
    producer.flush(30)
    hashed = client(f"{PRODUCER}, config: {{partitioner: {partitioner}}}").key_hash
    assert len(placed) == 40 and placed == {key: hashed(key) % count for key in placed}


def test_definitions_and_counterparts_follow_the_library():
    assert counterpart("librdkafka", "request.timeout.ms") == "socket.timeout.ms"
    assert counterpart("librdkafka", "max.poll.records") is None
    assert counterpart("aiokafka", "retries") is None
    assert definition("librdkafka", "delivery.timeout.ms").names == ("message.timeout.ms", "delivery.timeout.ms")
    assert definition("java", "delivery.timeout.ms").default == "120000"
    assert value_in_effect(client(f"{PRODUCER}, config: {{enable.idempotence: true}}"), "max.in.flight") == "5"


@pytest.mark.thorough
def test_installed_library_has_every_number_with_the_same_range():
    """An invalid second config makes the library stop before it creates a client."""

    def rejection(name: str, value: object) -> str:
        with pytest.raises(confluent_kafka.KafkaException) as raised:
            confluent_kafka.Producer({name: value, "unknown": 0})
        return raised.value.args[0].str()

    checked_only_at_creation = {"fetch.min.bytes", "auto.commit.interval.ms"}
    for name, known in PROPERTIES.items():
        if known.bounds is not None and name not in checked_only_at_creation:
            lowest, highest = known.bounds
            assert '"unknown"' in rejection(name, lowest) and '"unknown"' in rejection(name, highest), name
            assert "outside allowed range" in rejection(name, lowest - 1), name
