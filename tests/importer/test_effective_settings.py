"""`fencepost import` uses the cluster's effective settings, and reports the settings that it ignores."""

import pytest
import yaml

import fencepost
from fencepost.importer.compose_variables import interpolate
from fencepost.importer.images import image_of
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.language.planning.planner import with_failures

MIN_ISR = "min.insync.replicas"
APACHE = "apache/kafka:4.2.0"


def failure_step(document, case):
    return with_failures(document)["variants"][case]["patch"]["steps"]["failure"]


def node(number, roles, settings="", voters="9@ctl:9093"):
    return f"node.id={number}\nprocess.roles={roles}\ncontroller.quorum.voters={voters}\n{settings}"


def service(image=APACHE, prefix="KAFKA_", number=1, keys=(), **variables):
    identity = {"NODE_ID": number, "PROCESS_ROLES": "broker,controller", "CONTROLLER_QUORUM_VOTERS": f"{number}@k:1"}
    return {"image": image, "environment": {prefix + k: v for k, v in identity.items()} | variables, **dict(keys)}


def compose(**services):
    return yaml.safe_dump({"services": services})


@pytest.fixture
def write(tmp_path):
    def write_file(name, text):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
        return tmp_path / name

    return write_file


def config_of(document):
    return document["cluster"].get("config", {})


@pytest.mark.parametrize(
    ("setting", "reader"),
    [
        (f"{MIN_ISR}=2", "controller"),
        ("unclean.leader.election.enable=true", "controller"),
        ("broker.session.timeout.ms=3000", "controller"),
        ("auto.leader.rebalance.enable=false", "controller"),
        ("default.replication.factor=3", "controller"),
        ("log.flush.interval.messages=1", "broker"),
        ("replica.lag.time.max.ms=5000", "broker"),
    ],
)
@pytest.mark.parametrize("role", ["broker", "controller"])
def test_setting_applies_only_on_the_role_that_reads_it(imported, setting, reader, role):
    document, notes = imported(*(node(n, r, setting * (r == role)) for n, r in ((9, "controller"), (1, "broker"))))
    name = setting.partition("=")[0]
    assert (name in config_of(document), f"): {name}" in notes) == (role == reader, role != reader)


def test_undescribed_controllers_are_assumed_to_match_the_brokers(imported):
    document, notes = imported(node(1, "broker", f"{MIN_ISR}=2"))
    assert config_of(document) == {MIN_ISR: 2}
    assert f"have the same values as the brokers: {MIN_ISR}" in notes


@pytest.mark.parametrize(
    ("image", "value"), [("apache/kafka:3.9.1", 2), ("confluentinc/cp-kafka:8.0.0", 2), (APACHE, 1)]
)
def test_brokers_read_min_isr_before_kafka_4_1(imported, image, value):
    controller = service(image, KAFKA_PROCESS_ROLES="controller")
    broker = service(image, KAFKA_NODE_ID=2, KAFKA_PROCESS_ROLES="broker", KAFKA_MIN_INSYNC_REPLICAS=2)
    assert config_of(imported(compose(c=controller, b=broker))[0]).get(MIN_ISR, 1) == value


def test_least_durable_value_is_used_where_nodes_differ(imported):
    voters = "1@a:1,2@b:1"
    document, notes = imported(
        node(1, "broker,controller", f"{MIN_ISR}=2", voters),
        node(2, "broker,controller", "unclean.leader.election.enable=true", voters),
    )
    assert config_of(document) == {MIN_ISR: 1, "unclean.leader.election.enable": True}
    assert "least durable" in notes


@pytest.mark.parametrize(
    ("image", "prefix", "ignored"),
    [
        (APACHE, "KAFKA_", "KAFKA_CFG_"),
        ("registry.example:5000/confluentinc/cp-server:8.1.0", "KAFKA_", "KAFKA_CFG_"),
        ("bitnamilegacy/kafka:4.0", "KAFKA_CFG_", "KAFKA_"),
    ],
)
def test_image_reads_only_its_own_prefix(imported, image, prefix, ignored):
    variables = {f"{ignored}MIN_INSYNC_REPLICAS": 2, f"{prefix}LOG_RETENTION_MS": 5, "KAFKA_CREATE_TOPICS": "t:1:1"}
    document, notes = imported(compose(k=service(image, prefix, **variables)))
    assert (MIN_ISR in config_of(document), config_of(document)["log.retention.ms"]) == (False, 5)
    assert f"the image ignores): KAFKA_CREATE_TOPICS, {ignored}MIN_INSYNC_REPLICAS" in notes


def test_bitnami_has_aliases_and_unreplicated_internal_topics(imported):
    variables = {"KAFKA_NUM_PARTITIONS": 4, "KAFKA_CFG_NUM_PARTITIONS": 2}
    config = config_of(imported(compose(k=service("bitnami/kafka", "KAFKA_CFG_", **variables)))[0])
    assert (config["num.partitions"], config["offsets.topic.replication.factor"]) == (4, 1)


def test_apache_image_without_settings_is_a_single_node(imported):
    cluster = imported(compose(k={"image": APACHE}))[0]["cluster"]
    assert (cluster["brokers"], cluster["controllers"], cluster["combined"]) == ([{"id": "b1"}], 1, True)


@pytest.mark.parametrize(
    ("image", "target", "value"),
    [(APACHE, "/mnt/shared/config", 2), ("bitnami/kafka", "/bitnami/kafka/config", 1)],
)
def test_mounted_properties_are_read_as_the_image_reads_them(imported, write, image, target, value):
    prefix = "KAFKA_" if image == APACHE else "KAFKA_CFG_"
    write("conf/server.properties", node(1, "broker,controller", f"{MIN_ISR}=1\nlog.retention.ms=5", "1@k:1"))
    kafka = service(image, prefix, keys={"volumes": [f"./conf:{target}:ro"]}, **{f"{prefix}MIN_INSYNC_REPLICAS": 2})
    assert config_of(imported(compose(k=kafka))[0]) == {MIN_ISR: value, "log.retention.ms": 5}


@pytest.mark.parametrize("volume", ["config:/mnt/shared/config", "/mnt/shared/config"])
def test_volume_for_properties_is_assumed_to_be_empty(imported, volume):
    document, notes = imported(compose(k=service(keys={"volumes": [volume]}, KAFKA_MIN_INSYNC_REPLICAS=2)))
    assert config_of(document)[MIN_ISR] == 2
    assert "the volume at /mnt/shared/config has no server.properties" in notes


def test_missing_mounted_properties_are_an_error(imported):
    with pytest.raises(fencepost.LabError, match="cannot be read"):
        imported(compose(k=service(keys={"volumes": ["./missing:/mnt/shared/config"]})))


@pytest.mark.parametrize(
    ("override", "value"),
    [
        ("{KAFKA_MIN_INSYNC_REPLICAS: 1}", 1),
        ("[KAFKA_MIN_INSYNC_REPLICAS=1]", 1),
        ("{KAFKA_MIN_INSYNC_REPLICAS: !reset null}", None),
        ("!override {KAFKA_NODE_ID: 1}", None),
        ("{OTHER: 1}", 2),
    ],
)
@pytest.mark.parametrize("name", ["compose.override.yaml", "docker-compose.override.yml", "given.yaml", "listed.yaml"])
def test_override_file_is_merged(imported, write, name, override, value):
    base = write("compose.yaml", compose(k=service(KAFKA_MIN_INSYNC_REPLICAS=2)))
    extra = write(name, f"services: {{k: {{environment: {override}}}}}")
    if name == "listed.yaml":
        write(".env", "COMPOSE_FILE=compose.yaml:listed.yaml")
    document, notes = imported(base, *([extra] if name == "given.yaml" else []))
    assert config_of(document).get(MIN_ISR) == value
    assert name in notes.replace(" ", "")


def test_files_for_different_hosts_are_not_merged(imported):
    voters = {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:1,2@b:1"}
    document, _ = imported(*(compose(kafka=service(number=number, **voters)) for number in (1, 2)))
    assert document["cluster"]["brokers"] == [{"id": "b1"}, {"id": "b2"}]


@pytest.mark.parametrize(("profiles", "brokers"), [("", 1), ("big", 2)])
def test_service_with_a_profile_runs_only_if_it_is_active(imported, write, profiles, brokers):
    write(".env", f"COMPOSE_PROFILES={profiles}")
    extra = service(keys={"profiles": ["big"]}, KAFKA_NODE_ID=2, KAFKA_PROCESS_ROLES="broker")
    assert len(imported(compose(k=service(), extra=extra))[0]["cluster"]["brokers"]) == brokers


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("${UNSET:-${EMPTY:-${TWO}}}", "2"),
        ("${EMPTY-3}|${EMPTY:-3}", "|3"),
        ("${TWO:+yes}${EMPTY:+no}${UNSET+no}", "yes"),
        ("$$TWO $TWO ${TWO:?missing}", "$TWO 2 2"),
        ("${UNSET} $UNSET ${UNSET:?x} ${", "${UNSET} $UNSET ${UNSET:?x} ${"),
    ],
)
def test_compose_variables_are_interpolated(text, expected):
    assert interpolate(text, {"TWO": "2", "EMPTY": ""}) == expected


@pytest.mark.parametrize(
    "inputs",
    [
        [compose(a=service(number=1), b=service(number=2))],
        [compose(a=service(CLUSTER_ID="A"), b=service(CLUSTER_ID="B", KAFKA_NODE_ID=2))],
        [node(1, "broker", voters="9@east:1"), node(2, "broker", voters="9@west:1")],
        ["broker.id=1\nzookeeper.connect=zk:1/a", "broker.id=2\nzookeeper.connect=zk:1/b"],
        ["broker.id=1\nzookeeper.connect=east:1", "broker.id=2\nzookeeper.connect=west:1"],
        ["node.id=1\ncontroller.quorum.bootstrap.servers=a:1", "node.id=2\ncontroller.quorum.bootstrap.servers=b:1"],
        [node(1, "broker"), "kind: Kafka\nspec: {kafka: {replicas: 3}}"],
        [f"kind: KafkaTopic\nmetadata: {{name: t, namespace: {name}}}" for name in "ab"],
    ],
)
def test_two_clusters_are_rejected(imported, inputs):
    with pytest.raises(fencepost.LabError, match="one cluster at a time"):
        imported(*inputs)


def strimzi(storage, replicas=1, config="{}"):
    return f"""
kind: Kafka
spec: {{kafka: {{config: {config}}}}}
---
kind: KafkaNodePool
spec: {{replicas: 1, roles: [controller], storage: {{type: persistent-claim}}}}
---
kind: KafkaNodePool
spec: {{replicas: 2, roles: [broker], storage: {storage}}}
---
kind: KafkaTopic
metadata: {{name: audit}}
spec: {{partitions: 1, replicas: {replicas}}}
"""


@pytest.mark.thorough
@pytest.mark.parametrize(("replicas", "loses"), [(1, True), (2, False)])
def test_rolling_restart_erases_ephemeral_storage(imported, replicas, loses):
    document, notes = imported(strimzi("{type: jbod, volumes: [{id: 0, type: ephemeral}]}", replicas))
    result = run_in_simulation(make_plan(document, "broker-restart"), 1, "").result
    assert (result.lost > 0, result.verdict) == (loses, "different" if loses else "as-expected")
    assert "Ephemeral storage is erased" in notes


@pytest.mark.parametrize(
    ("keys", "verb", "is_noted"),
    [
        ({"tmpfs": "/tmp:size=1g"}, "wipe", False),
        ({"volumes": [{"type": "tmpfs", "target": "/tmp/kafka-logs"}]}, "wipe", False),
        ({"volumes": ["data:/tmp/kafka-logs"], "tmpfs": ["/tmp"]}, "kill", False),
        ({"volumes": ["data:/var/lib/kafka/data"]}, "kill", True),  # this image writes elsewhere
    ],
)
def test_compose_storage_follows_the_mount_of_the_log_directory(imported, keys, verb, is_noted):
    document, notes = imported(compose(k=service(keys=keys)))
    assert verb in failure_step(document, "broker-crash-b1")
    assert ("not on a volume" in notes) == is_noted


def test_strimzi_drops_reserved_configs(imported):
    config = "{controller.quorum.request.timeout.ms: 1, broker.session.timeout.ms: 4000}"
    document, notes = imported(strimzi("{type: persistent-claim}", config=config))
    assert config_of(document) == {"broker.session.timeout.ms": 4000}
    assert "(Strimzi ignores it): controller.quorum.request.timeout.ms" in notes


def test_config_without_a_default_may_be_set_on_only_a_later_node(imported):
    document, notes = imported(node(1, "broker"), node(2, "broker", "log.retention.ms=1000"))
    assert "log.retention.ms" not in config_of(document)
    assert "differs between nodes: log.retention.ms" in notes


@pytest.mark.parametrize("variable", ["KAFKA_LOG_DIRS", "KAFKA_METADATA_LOG_DIR"])
def test_data_or_metadata_in_shared_memory_is_ephemeral(imported, variable):
    document, _ = imported(compose(k=service(**{variable: "/dev/shm/kafka"})))
    assert "wipe" in failure_step(document, "broker-crash-b1")


def test_strimzi_uses_the_first_resource_of_a_topic_and_notes_missing_labels(imported):
    second = "---\nkind: KafkaTopic\nmetadata: {name: again}\nspec: {topicName: audit, partitions: 1, replicas: 2}"
    document, notes = imported(strimzi("{type: persistent-claim}") + second)
    assert [len(each) for each in document["cluster"]["topics"]["audit"]["replicas"]] == [1]
    assert "oldest resource of a topic): again" in notes
    assert "without a strimzi.io/cluster label: KafkaNodePool, audit" in notes


@pytest.mark.parametrize("storage", ["ephemeral", "persistent-claim"])
def test_dedicated_controller_is_erased_if_its_storage_is_ephemeral(imported, storage):
    text = strimzi("{type: persistent-claim}").replace("persistent-claim", storage, 1)
    step = failure_step(imported(text)[0], "controller-crash-c1")
    assert step.get("wipe") == (["c1"] if storage == "ephemeral" else None)


@pytest.mark.parametrize(("column", "is_off"), [("", True), ("\tElr: N/A", True), ("\tElr: ", False)])
def test_description_without_elr_values_turns_them_off_with_a_note(imported, column, is_off):
    document, notes = imported(
        "Topic: jobs\tPartitionCount: 1\tReplicationFactor: 2\tConfigs: \n"
        f"\tTopic: jobs\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2{column}\n"
    )
    assert ("features" in document["cluster"]) == is_off
    assert ("Assumed no eligible leader replicas" in notes) == is_off


def test_zones_of_a_node_pool_without_rack_awareness_are_noted(imported):
    zone = {"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["east"]}
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{"matchExpressions": [zone]}]}}
    spec = {"replicas": 3, "roles": ["broker"], "template": {"pod": {"affinity": {"nodeAffinity": required}}}}
    _, notes = imported(yaml.safe_dump({"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaNodePool", "spec": spec}))
    assert "all replicas of a partition can be in one zone): east" in notes


@pytest.mark.parametrize(("release", "is_copied"), [("3.9.2", True), ("4.2.0", False)])
def test_release_decides_which_configs_are_copied(imported, release, is_copied):
    old = {"KAFKA_LOG_MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS": 60000, "KAFKA_LOG_SEGMENT_BYTES": 900}
    document, notes = imported(compose(k=service(f"apache/kafka:{release}", **old)))
    for name in ("log.message.timestamp.difference.max.ms", "log.segment.bytes"):
        assert (name in config_of(document)) == is_copied
        assert (name in notes) != is_copied


@pytest.mark.parametrize(
    ("tag", "release"),
    [("3.3.1", (0, 11)), ("4.1.4", (1, 1)), ("5.5.0", (2, 5)), ("6.0.1", (2, 6)), ("6.2.0", (2, 8)), ("7.0.1", (3, 0))],
)
def test_confluent_tag_names_its_kafka_release(tag, release):
    reference = f"confluentinc/cp-kafka:{tag}"
    assert image_of(reference).kafka_version(reference) == release
