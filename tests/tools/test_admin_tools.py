"""Input parsing, output and usage errors of the admin tools, without brokers."""

from __future__ import annotations

import re
import socket
import struct
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from uuid import UUID

import pytest
from confluent_kafka import TopicPartition as KafkaPartition

from dead_port import DEAD_ADDRESS
from fencepost.base.ids import TopicPartition
from fencepost.cli import _run as command_line
from fencepost.lab.errors import USAGE, LabError
from fencepost.protocol.wire import encode_response
from fencepost.tools.admin.cluster import describe_log_dirs
from fencepost.tools.admin.quorum_text import (
    ControllerEndpoint,
    QuorumInfo,
    QuorumReplica,
    replication_lines,
    status_lines,
)
from fencepost.tools.admin.reassignments import (
    PartitionReassignment,
    listing,
    plan_json,
    read_plan,
    read_topics,
    verification,
)
from fencepost.tools.client.protocol_client import ProtocolClient
from fencepost.tools.errors import kafka_errors

A, B, C, D = (TopicPartition("t", number) for number in range(4))


def test_reassignment_plan_round_trips(tmp_path: Path) -> None:
    path = tmp_path / "plan.json"
    path.write_text(plan_json({B: (2, 1), A: (1,)}))
    assert path.read_text().startswith('{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1],')
    assert read_plan(path) == {A: (1,), B: (2, 1)}


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("nonsense", " is not a reassignment: it is not JSON: column 1: expecting value"),
        ("", " is not a reassignment: it is not JSON: it is empty"),
        ("[]", " is not a reassignment: it lists no partitions"),
        ("{}", " is not a reassignment: it lists no partitions"),
        ('{"topics": [{"topic": "t"}]}', " is not a reassignment: it lists no partitions; it has topics"),
        ('{"partitions": []}', " is not a reassignment: it lists no partitions"),
        (
            '{"partitions": [{"topic": "t", "partition": 0, "replicas": [1]}], "partitions": [0]}',
            " is not a reassignment: it is not JSON: the key 'partitions' appears twice",
        ),
        ('{"partitions": [\n3]}', ", line 2, is not a reassignment: 3 is not an object"),
        (
            '{"partitions": [\n{"topic": "t", "partition": "0"}]}',
            ', line 2, is not a reassignment: {"topic": "t", "partition',
        ),
        (
            '{"partitions": [{"topic": "t", "partition": 0}]}',
            ', line 1, is not a reassignment: the "replicas" of t-0 are no',
        ),
        (
            '{"partitions": [{"topic": "t", "partition": 0, "replicas": "12"}]}',
            ', line 1, is not a reassignment: the "replicas" of t-0 are not a list of broker IDs',
        ),
        (
            '{"partitions": [{"topic": "t", "partition": 0, "replicas": [1, 1]}]}',
            ", line 1, is not a reassignment: t-0 has no replicas, or one of them twice",
        ),
        (
            '{"version": 1, "partitions": [\n {"topic": "t", "partition": 0, "replicas": [1]},\n\n'
            ' {"topic": "t", "partition": 0, "replicas": [2]}]}',
            ", line 4, is not a reassignment: t-0 is listed twice",
        ),
        (
            '{"partitions": [{"topic": " t", "partition": 0, "replicas": [1]}]}',
            ", line 1, is not a reassignment: Topic name is invalid: ' t'",
        ),
    ],
)
def test_invalid_plan_is_rejected_with_line_and_remedy(tmp_path: Path, text: str, reason: str) -> None:
    path = tmp_path / "plan.json"
    path.write_text(text)
    with pytest.raises(LabError) as raised:
        read_plan(path)
    assert raised.value.cause.startswith(f"{path}{reason}")
    assert "--generate" in raised.value.remedy


def test_topics_file_is_parsed_and_a_plan_is_rejected(tmp_path: Path) -> None:
    path = tmp_path / "topics.json"
    path.write_text('{"version": 1, "topics": [{"topic": "a"}, {"topic": "b"}]}')
    assert read_topics(path) == ["a", "b"]
    path.write_text(plan_json({A: (1,)}))
    with pytest.raises(LabError, match="is not a list of topics: it lists no topics; it has version, partitions"):
        read_topics(path)


def test_verify_reports_status_of_every_planned_partition() -> None:
    plan = {A: (1,), B: (2,), C: (3,), D: (1,)}
    lines = list(verification(plan, {A: (1,), B: (1, 2), C: (1,)}, {B: PartitionReassignment((1, 2), (2,), (1,))}))
    assert lines == [
        "Status of partition reassignment:",
        "Reassignment of partition t-0 is completed.",
        "Reassignment of partition t-1 is still in progress.",
        "There is no active reassignment of partition t-2, but replica set is 1 rather than 3.",
        "Reassignment of partition t-3 is not known: there is no such partition.",
    ]


def test_list_shows_adding_and_removing_replicas() -> None:
    assert list(listing({})) == ["No partition reassignments found."]
    moves = {B: PartitionReassignment((3, 1), (3,), (1,)), A: PartitionReassignment((1, 2), (), (2,))}
    assert list(listing(moves)) == [
        "Current partition reassignments:",
        "t-0: replicas: 1,2. removing: 2.",
        "t-1: replicas: 3,1. adding: 3. removing: 1.",
    ]


ENDPOINT = ControllerEndpoint("CONTROLLER", "h", 1)
QUORUM = QuorumInfo(
    "c", 101, 7, 50,
    (QuorumReplica(100, 48, 900, 800), QuorumReplica(101, 51, 1000, 1000, ENDPOINT, UUID(int=5))),
    (QuorumReplica(1, 51, -1, 990),),
)  # fmt: skip


def test_quorum_status_reports_max_follower_lag() -> None:
    lines = dict(line.split(":", 1) for line in status_lines(QUORUM))
    assert (lines["MaxFollowerLag"].strip(), lines["MaxFollowerLagTimeMs"].strip()) == ("3", "200")
    members = '{"id": 100, "directoryId": null}, {"id": 101, "directoryId": "AAAAAAAAAAAAAAAAAAAABQ"'
    assert members in lines["CurrentVoters"]


def test_replication_table_lists_leader_first_and_observers_last() -> None:
    rows = [[cell.strip() for cell in line.split("\t")] for line in replication_lines(QUORUM, None)]
    assert [(row[0], row[3], row[6]) for row in rows[1:]] == [
        ("101", "0", "Leader"),
        ("100", "3", "Follower"),
        ("1", "0", "Observer"),
    ]
    aged = [[cell.strip() for cell in line.split("\t")] for line in replication_lines(QUORUM, 1500)]
    assert (aged[2][4], aged[3][4]) == ("600 ms ago", "-1")


@pytest.mark.parametrize(
    "words",
    [
        ["reassign-partitions", "--execute"],
        ["reassign-partitions", "--generate", "--list"],
        ["reassign-partitions", "--list", "--broker-list", "1,1"],
        ["leader-election", "--topic", "t", "--partition", "0"],
        ["leader-election", "--election-type", "preferred"],
        ["leader-election", "--election-type", "preferred", "--topic", "t"],
        ["metadata-quorum", "describe"],
        ["metadata-quorum", "add-controller", "--status"],
        ["features", "upgrade"],
        ["features", "upgrade", "--feature", "x"],
        ["features", "grow"],
        ["log-dirs"],
        ["configs", "--describe", "--entity-type", "topics", "--entity-default"],
        ["configs", "--alter", "--entity-type", "groups", "--entity-default", "--add-config", "log.retention.ms=1"],
        ["configs", "--describe", "--broker", "1", "--entity-default"],
        ["configs", "--describe", "--broker", "one"],
        ["configs", "--describe", "--entity-type", "broker-loggers", "--entity-name", "1"],
        ["configs", "--describe", "--entity-name", "orders"],
        ["configs", "--describe", "--topic", "orders", "--client", "app"],
        ["configs", "--alter", "--entity-type", "users", "--add-config", "producer_byte_rate=1"],
        ["consumer-groups", "--delete-offsets", "--group", "g"],
        ["consumer-groups", "--delete-offsets", "--group", "g", "--group", "h", "--topic", "t"],
        ["consumer-groups", "--delete-offsets", "--all-groups", "--topic", "t"],
        ["log-dirs", "--describe", "--broker-list", "one"],
        ["console-producer", "--topic", "t", "--producer-property", "transactional.id=t1"],
    ],
)
def test_invalid_option_combination_is_a_usage_error(words: list[str]) -> None:
    assert command_line([*words, "--bootstrap-server", DEAD_ADDRESS]) == 2


@pytest.mark.parametrize("wrong", ["--user-defaults", "--client orders", "--user alice --client orders"])
def test_scram_credentials_require_a_user_and_errors_hide_the_password(
    wrong: str, capsys: pytest.CaptureFixture[str]
) -> None:
    words = ["configs", "--alter", *wrong.split(), "--add-config", "SCRAM-SHA-256=[password=secret]"]
    assert command_line([*words, "--bootstrap-server", DEAD_ADDRESS]) == 2
    stderr = capsys.readouterr().err
    assert "can only be set for a user" in stderr and "secret" not in stderr


NODE = ["node", "--node-id", "1", "--cluster-id", "x", "--host", "h", "--voters", "1@h:1"]


@pytest.mark.parametrize(
    "words",
    [
        [*NODE, "--port", "0"],
        [*NODE, "--rpc-port", "65536"],
        ["schema-registry", "--port", "-1"],
        ["schema-registry", "--port", "65536"],
        ["topics", "--create", "--topic", "t", "--partitions", "0"],
        ["topics", "--alter", "--topic", "t", "--partitions", "100001"],
        ["topics", "--create", "--topic", "t", "--replication-factor", "-1"],
        ["topics", "--list", "--timeout", "3600001"],
        ["leader-election", "--election-type", "preferred", "--topic", "t", "--partition", "-1"],
        ["console-consumer", "--topic", "t", "--partition", "-1"],
        ["producer-perf-test", "--num-records", "1", "--throughput", "1", "--record-size", "9999999999"],
    ],
)
def test_out_of_range_number_is_a_usage_error_that_shows_the_range(
    words: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    assert command_line(words) == 2
    bound = r"((greater|less) than or equal to \d+|not in the range \S*\d)"  # the wording depends on Typer's version
    assert re.search(rf"Invalid value for '--[a-z-]+'.*: .*{bound}", capsys.readouterr().err)


def test_integer_overflow_in_librdkafka_is_a_usage_error() -> None:
    with pytest.raises(LabError, match="a number is too large") as raised, kafka_errors("Cannot consume"):
        KafkaPartition("t", 2**31)
    assert raised.value.exit_code == USAGE


@pytest.mark.parametrize(
    "words",
    [
        ["consumer-groups", "--reset-offsets", "--group", "g", "--from-file"],
        ["producer-perf-test", "--topic", "t", "--num-records", "1", "--throughput", "-1", "--payload-file"],
        ["reassign-partitions", "--execute", "--reassignment-json-file"],
    ],
)
def test_binary_input_file_is_a_usage_error(tmp_path: Path, words: list[str]) -> None:
    path = tmp_path / "bytes"
    path.write_bytes(b"\xff\xfe\xff")
    assert command_line([*words, str(path), "--bootstrap-server", DEAD_ADDRESS]) == 2


@contextmanager
def one_response_broker(response: bytes) -> Iterator[str]:
    """A broker that sends one fixed response, and closes the connection at the next request."""
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            with listener.accept()[0] as line:
                line.recv(65536)
                line.sendall(response)
                if response:
                    line.recv(65536)

        server = threading.Thread(target=serve)
        server.start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        server.join()


@pytest.mark.parametrize(
    "words",
    [
        ["features", "upgrade", "--feature", "transaction.version=99999"],
        ["leader-election", "--election-type", "preferred", "--topic", "t", "--partition", str(2**31)],
    ],
)
def test_number_too_large_for_the_request_is_a_usage_error(
    words: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    served = [{"api_key": key, "min_version": 0, "max_version": 2} for key in (43, 57)]
    body = encode_response(18, 0, {"api_keys": served})
    with one_response_broker(struct.pack(">ii", 4 + len(body), 1) + body) as address:
        assert command_line([*words, "--bootstrap-server", address]) == 2
    assert "too large for the request" in capsys.readouterr().err


@pytest.mark.live
@pytest.mark.thorough
def test_silent_bootstrap_server_is_skipped_without_waiting_for_the_timeout() -> None:
    body = encode_response(18, 0, {"api_keys": [{"api_key": 57, "min_version": 0, "max_version": 2}]})
    with (
        socket.create_server(("127.0.0.1", 0)) as silent,
        one_response_broker(struct.pack(">ii", 4 + len(body), 1) + body) as address,
        ProtocolClient(f"127.0.0.1:{silent.getsockname()[1]},{address}", 3_600_000) as client,
    ):
        assert client.serves(57)


def test_connection_closed_by_server_is_reported(capsys: pytest.CaptureFixture[str]) -> None:
    with one_response_broker(b"") as address:
        assert command_line(["log-dirs", "--describe", "--bootstrap-server", address]) == 1
    assert "closed the connection" in capsys.readouterr().err


def test_unreachable_server_is_reported(capsys: pytest.CaptureFixture[str]) -> None:
    assert command_line(["metadata-quorum", "describe", "--status", "--bootstrap-server", DEAD_ADDRESS]) == 1
    assert f"No response from a broker at {DEAD_ADDRESS}" in capsys.readouterr().err


@pytest.mark.live
@pytest.mark.thorough
def test_bootstrap_server_accepts_listener_prefix(capsys: pytest.CaptureFixture[str]) -> None:
    servers = f"PLAINTEXT://{DEAD_ADDRESS},SSL://{DEAD_ADDRESS}"
    assert command_line(["metadata-quorum", "describe", "--status", "--bootstrap-server", servers]) == 1
    assert f"No response from a broker at {DEAD_ADDRESS} (Connection refused)" in capsys.readouterr().err


def test_an_error_is_not_shown_as_an_empty_result() -> None:
    denied = SimpleNamespace(error_code=31, results=())
    client = SimpleNamespace(nodes=lambda: [SimpleNamespace(node_id=1)], send_to=lambda *_: denied)
    with pytest.raises(LabError, match="CLUSTER_AUTHORIZATION_FAILED"):
        describe_log_dirs(client, [], [])
