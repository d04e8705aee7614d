"""How Kafka's nodes are laid out and configured, without starting any."""

import pytest

from fencepost.lab.spec import BrokerSpec, ClusterSpec
from fencepost.lab.targets.kafka.cluster import KafkaCluster
from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.lab.targets.kafka.node import KafkaNode
from fencepost.lab.targets.kafka.target import _configs, _features, _layout

pytestmark = pytest.mark.thorough


def test_node_advertises_proxy_ports_and_listens_behind_them(tmp_path):
    spec = ClusterSpec((BrokerSpec("b1", rack="a"), BrokerSpec("b2")), ("c1",))
    nodes = _layout(spec, tmp_path, {"b2": 19093})
    assert nodes["b2"].front_port == 19093
    cluster = KafkaCluster(KafkaDistribution(tmp_path, "java"), list(nodes.values()))
    b1, c1 = (cluster._properties(nodes[name]) for name in ("b1", "c1"))
    cluster.stop()
    assert b1["listeners"] == f"PLAINTEXT://127.0.0.1:{nodes['b1'].port}"
    assert b1["advertised.listeners"] == f"PLAINTEXT://127.0.0.1:{nodes['b1'].front_port}"
    assert b1["controller.quorum.bootstrap.servers"] == f"127.0.0.1:{nodes['c1'].front_controller_port}"
    assert (b1["process.roles"], b1["broker.rack"], b1["node.id"]) == ("broker", "a", "1")
    assert (c1["process.roles"], c1["node.id"]) == ("controller", "101")
    assert len({port for node in nodes.values() for port in (node.port, node.front_port, node.controller_port)}) == 9


def test_wiped_disk_keeps_its_formatted_identity(tmp_path):
    node = KafkaNode(1, tmp_path / "b1", 0, 0)
    cluster = KafkaCluster(KafkaDistribution(tmp_path, "java"), [node])
    for folder in (node.data, node.directory / "formatted"):
        folder.mkdir(parents=True)
        (folder / "meta.properties").write_text("node.id=1\n")
    (node.data / "orders-0").mkdir()
    cluster.wipe(node)
    assert [path.name for path in node.data.iterdir()] == ["meta.properties"]


def test_profile_becomes_supported_kafka_configs_and_feature_levels():
    own = {"eligible.leader.replicas.enable": "false", "min.insync.replicas": "2"}
    spec = ClusterSpec((BrokerSpec("b1"),), ("c1",), profile="fast", properties=own)
    configs = _configs(spec)
    assert configs["min.insync.replicas"] == "2"
    assert configs["broker.session.timeout.ms"] == "900"
    assert configs["group.share.min.record.lock.duration.ms"] == "1000", "the value should be raised to Kafka's minimum"
    assert configs["controller.quorum.fetch.timeout.ms"] == "2000", "a JVM's pauses exceed the profile's value"
    assert not [name for name in configs if name.startswith(("fencepost.", "eligible."))]
    assert _features(spec, (4, 2)) == {"eligible.leader.replicas.version": 0}
    assert configs["offsets.topic.replication.factor"] == "1", "groups must work on one broker"
    assert _configs(ClusterSpec(tuple(BrokerSpec(f"b{number}") for number in (1, 2, 3)), ("c1",))) == {}
