"""KAFKA_CREATE_TOPICS."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from tests.doubles.waiting import SOON_S, eventually

from fencepost.cli.servers.kafka_image.settings import of_container
from fencepost.cli.servers.kafka_image.topics import take_topics
from fencepost.lab.spec import TopicSpec
from fencepost.lab.targets.local.node_with_topics import NodeWithTopics
from fencepost.server.node.node import Node

COMPACT = {"cleanup.policy": "compact"}


@pytest.mark.parametrize(
    ("text", "separator", "configs"),
    [
        ("a:1:3,b:2:1", "", {}),
        ('"a:1:3, b:2:1:compact,a:5:1,"\n', "", COMPACT),
        ("a:1:3\r\nb:2:1:compact\r\n", "$'\n'", COMPACT),
        ("a:1:3;b:2:1:compact,delete", ";", {"cleanup.policy": "compact,delete"}),
        ("a:1:3,b:2:1:compact --config=x=1 --config y=2", "", COMPACT | {"x": "1", "y": "2"}),
    ],
)
def test_entries_become_topics(text, separator, configs):
    settings = of_container({"KAFKA_CREATE_TOPICS": text, "KAFKA_CREATE_TOPICS_SEPARATOR": separator or ","})
    assert take_topics(settings) == [TopicSpec("a", 1, 3), TopicSpec("b", 2, 1, configs)]
    assert settings.warnings() == []


@pytest.mark.parametrize(
    ("names", "applies"),
    [
        ("KAFKA_PROCESS_ROLES", False),
        ("KAFKA_CFG_ZOOKEEPER_CONNECT", False),
        ("KAFKA_CFG_NUM_PARTITIONS", False),
        ("KAFKA_ZOOKEEPER_CONNECT KAFKA_CFG_LISTENERS", False),
        ("KAFKA_ZOOKEEPER_CONNECT", True),
        ("KAFKA_ZOOKEEPER_CONNECT ALLOW_PLAINTEXT_LISTENER", True),
        ("KAFKA_ZOOKEEPER_CONNECT KAFKA_CFG_NUM_PARTITIONS", True),
    ],
)
def test_variable_applies_unless_the_others_show_an_image_that_ignores_it(names, applies, capsys):
    settings = of_container({"KAFKA_CREATE_TOPICS": "a:1:1", **dict.fromkeys(names.split(), "1")})
    assert take_topics(settings) == ([TopicSpec("a")] if applies else [])
    assert ("Warning: no effect" in capsys.readouterr().err) != applies


@pytest.mark.parametrize("entry", ["a", "a:1", "a:x:1", "a:1:0", "a:99999999999:1"])
def test_malformed_entry_is_named_and_skipped(entry, capsys):
    assert take_topics(of_container({"KAFKA_CREATE_TOPICS": f"{entry},b:1:1"})) == [TopicSpec("b")]
    assert "'a' in KAFKA_CREATE_TOPICS is not created" in capsys.readouterr().err


@pytest.mark.parametrize("failing_step", ["_create_topics", "_create_users"])
def test_unexpected_error_ends_the_node(monkeypatch, failing_step):
    monkeypatch.setattr(Node, "__init__", lambda *_: None)
    monkeypatch.setattr(Node, "run", lambda _: asyncio.sleep(SOON_S))
    monkeypatch.setattr(NodeWithTopics, "_create_users", AsyncMock())
    monkeypatch.setattr(NodeWithTopics, failing_step, AsyncMock(side_effect=KeyError))
    node = NodeWithTopics(SimpleNamespace(voters=()), None, topics=[], users={}, identity="")
    with pytest.raises(ExceptionGroup) as failure:
        asyncio.run(node.run())
    assert failure.group_contains(KeyError)


@pytest.mark.thorough
@pytest.mark.live
def test_ready_broker_has_its_topics_and_creates_the_rest_when_brokers_join(project):
    quorum = {"CONTROLLER_QUORUM_VOTERS": f"0@{project.rpc(0)}"}
    project.start(0, CREATE_TOPICS="pair:1:2,bad:1:1:shred,single:3:1", **quorum)
    eventually(lambda: "Kafka Server started" in project.log(0))
    admin = project.wait_for_brokers(0)

    def replica_counts():
        topics = admin.list_topics(timeout=SOON_S).topics
        return {name: [len(partition.replicas) for partition in topics[name].partitions.values()] for name in topics}

    assert replica_counts() == {"single": [1, 1, 1]}
    assert "topic bad could not be created: cleanup.policy" in project.log(0)
    assert project.log(0).count("topic pair is not created until 2 brokers run") == 1
    project.start(1, "broker", **quorum)
    eventually(lambda: replica_counts() == {"single": [1, 1, 1], "pair": [2]})
