"""Runs the commands from Kafka's guides against three real brokers, with only the program name changed."""

from __future__ import annotations

import io
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process
from tests.doubles.waiting import eventually

from dead_port import DEAD_ADDRESS
from fencepost.base.ids import TopicPartition
from fencepost.cli import _run as command_line
from fencepost.lab.supervisor.client import send_command
from fencepost.tools.client.protocol_client import ProtocolClient
from fencepost.tools.records.partition_reader import PartitionReader

pytestmark = [pytest.mark.live, pytest.mark.thorough]

ROOT = Path(__file__).resolve().parents[2]
COMMAND = [sys.executable, "-c", "from fencepost.cli import main; main()"]
AVRO = '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "int"}]}'


class Tools:
    """Runs commands against one cluster, whose topic orders holds two records."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.environment = {**os.environ, "FENCEPOST_HOME": str(home), "PYTHONPATH": str(ROOT / "cluster")}
        self.servers = ""

    def run(self, *words: str, lines: str = "", exit_code: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(
            [*COMMAND, *words],
            env=self.environment, input=lines, capture_output=True, text=True, check=False, timeout=60,
        )  # fmt: skip
        assert done.returncode == exit_code, done.stderr
        assert "Traceback" not in done.stderr
        return done

    def tool(self, name: str, *words: str, lines: str = "", exit_code: int = 0) -> subprocess.CompletedProcess[str]:
        """Run a tool in this process: loading the interpreter for each would take most of the test's time."""
        self._wait_for_metadata()
        contents = [io.BytesIO(text.encode()) for text in (lines, "", "")]
        streams = [io.TextIOWrapper(content, "utf-8", write_through=True) for content in contents]
        arguments = [name, "--bootstrap-server", self.servers, *words]
        with pytest.MonkeyPatch.context() as patch:
            for stream, wrapper in zip(("stdin", "stdout", "stderr"), streams, strict=True):
                patch.setattr(sys, stream, wrapper)
            code = command_line(arguments)
        out, err = (content.getvalue().decode() for content in contents[1:])
        assert code == exit_code, err
        return subprocess.CompletedProcess(arguments, code, out, err)

    def _wait_for_metadata(self) -> None:
        """A tool may call any broker, but only the one that forwarded the last change is sure to have applied it."""

        def offsets() -> list[int]:
            reported = send_command("default", "admin-access")["metadata_offsets"]
            return [reported.get(name, -1) for name in ("b1", "b2", "b3")]

        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("FENCEPOST_HOME", str(self.home))
            newest = max(offsets())
            eventually(lambda: min(offsets()) >= newest)


@pytest.fixture(scope="module")
def tools(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tools]:
    tools = Tools(tmp_path_factory.mktemp("console"))
    # Not the fast profile: it deposes a controller that stalls for 0.3 s, and a repeated change can then be rejected.
    configs = "--config=group.initial.rebalance.delay.ms=0", "--config=offsets.topic.num.partitions=3"
    ready = tools.run("up", "-n", "3", "--combined", "-d", "--port", "0", *configs, "--topic", "orders:1:3")
    tools.servers = ready.stdout.strip().partition("=")[2]
    lines = "source:a\tk1\tfirst\nsource:b,x:y\tk2\tNULL\n"
    properties = ["parse.key=true", "parse.headers=true", "null.marker=NULL"]
    produced = tools.run(
        "console-producer", "--broker-list", tools.servers, "--topic", "orders", "--compression-codec", "--sync",
        "--producer-property", "linger.ms=5", *(word for each in properties for word in ("--property", each)),
        lines=lines,
    )  # fmt: skip
    assert (produced.stdout, produced.stderr) == ("", "")
    yield tools
    tools.run("down", "--purge")


def test_console_consumer_prints_keys_headers_and_offsets(tools: Tools) -> None:
    columns = [f"print.{name}=true" for name in ("key", "offset", "partition", "headers")]
    consumed = tools.tool(
        "console-consumer", "--topic", "orders", "--from-beginning", "--max-messages", "2", "--group", "readers",
        *(word for each in columns for word in ("--property", each)),
    )  # fmt: skip
    assert consumed.stdout == (
        "Partition:0\tOffset:0\tsource:a\tk1\tfirst\nPartition:0\tOffset:1\tsource:b,x:y\tk2\tnull\n"
    )
    assert consumed.stderr == "Processed a total of 2 messages\n"
    second = tools.tool(
        "console-consumer", "--topic", "orders", "--partition", "0", "--offset", "1", "--max-messages", "1",
        "--isolation-level", "read_committed", "--formatter-property", "print.timestamp=true",
    )  # fmt: skip
    assert second.stdout.startswith("CreateTime:1")
    assert second.stdout.endswith("\tnull\n")
    assert second.stderr == "Processed a total of 1 messages\n"
    rest = tools.tool("console-consumer", "--topic", "orders", "--partition", "0", "--offset=2", "--timeout-ms=500")
    assert (rest.stdout, rest.stderr) == ("", "Processed a total of 0 messages\n")


def test_include_must_match_a_whole_topic_name(tools: Tools) -> None:
    read = ("console-consumer", "--from-beginning", "--max-messages", "1")
    assert tools.tool(*read, "--include", "none|^orders$").stdout == "first\n"
    assert tools.tool(*read, "--include", "order|rders", "--timeout-ms", "1000").stdout == ""


def test_minimum_isr_above_the_replication_factor_gets_a_note(tools: Tools) -> None:
    tools.tool("topics", "--create", "--topic", "pair", "--partitions", "1", "--replication-factor", "2")
    altered = tools.tool("configs", "--alter", "--topic", "pair", "--add-config", "min.insync.replicas=3")
    tools.tool("topics", "--delete", "--topic", "pair")
    assert "pair has 2 replicas, so Kafka treats min.insync.replicas=3 as 2." in altered.stderr


def test_partition_reader_finds_the_end_of_a_leader_epoch(tools: Tools) -> None:
    orders = TopicPartition("orders", 0)
    with ProtocolClient(tools.servers, 30_000) as client:
        (leader,) = (node for node in client.nodes() if node.node_id == client.leaders()[orders])
        assert PartitionReader(client, leader, orders).end_of_epoch(0) == (0, 2)


def test_deserializer_error_has_a_remedy(tools: Tools) -> None:
    read = ("console-consumer", "--topic", "orders", "--from-beginning", "--max-messages", "1")
    failed = tools.tool(*read, "--value-deserializer", "LongDeserializer", exit_code=1)
    assert "Size of data received by the deserializer is not 8" in failed.stderr
    assert "--skip-message-on-error" in failed.stderr


def test_missing_partition_is_reported(tools: Tools) -> None:
    waiting = tools.tool("console-consumer", "--topic", "orders", "--partition", "7", "--timeout-ms", "100")
    assert waiting.stderr.startswith("Topic orders has no partition 7, only [0]; waiting.\n")


def test_ctrl_c_stops_consumer_and_prints_count(tools: Tools) -> None:
    words = ["console-consumer", "--bootstrap-server", tools.servers, "--topic", "orders", "--from-beginning"]
    with subprocess.Popen(
        [*COMMAND, *words], env=tools.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as consumer:
        assert consumer.stdout is not None
        assert consumer.stderr is not None
        assert consumer.stdout.readline() == "first\n"
        assert consumer.stdout.readline() == "null\n"
        consumer.send_signal(signal.SIGINT)
        assert consumer.wait(20) == 0
        assert consumer.stderr.read() == "Processed a total of 2 messages\n"


def test_ctrl_c_during_delivery_callbacks_exits_cleanly(tools: Tools) -> None:
    words = ["--topic", "interrupted", "--num-records", "1000", "--record-size", "1", "--throughput", "100"]
    with subprocess.Popen(
        [*COMMAND, "producer-perf-test", "--bootstrap-server", tools.servers, *words, "--reporting-interval", "1"],
        env=tools.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
    ) as producer:  # fmt: skip
        assert producer.stdout is not None
        assert producer.stderr is not None
        assert " records sent, " in producer.stdout.readline()  # delivery callbacks are running
        producer.send_signal(signal.SIGINT)
        assert producer.wait(20) == 130
        assert producer.stderr.read() == ""


def test_oversized_record_does_not_block_the_next(tools: Tools) -> None:
    sent = tools.tool("console-producer", "--topic", "sizes", lines=f"{'x' * 2_000_000}\nnext\n", exit_code=1)
    assert "key: null, value: 2000000 bytes with error: RECORD_TOO_LARGE" in sent.stderr
    read = tools.tool(
        "console-consumer", "--topic", "sizes", "--partition", "0", "--offset", "0", "--max-messages", "1"
    )
    assert read.stdout == "next\n"


def test_topics_and_configs_are_created_altered_and_described(tools: Tools) -> None:
    name = ("--topic", "made")
    created = tools.tool("topics", "--create", *name, "--partitions", "2", "--replication-factor", "3", "--config",
                         "min.insync.replicas=2")  # fmt: skip
    assert created.stdout == "Created topic made.\n"
    again = tools.tool("topics", "--create", *name, exit_code=1)
    assert "Error while executing topic command : Topic 'made' already exists." in again.stderr
    assert tools.tool("topics", "--create", *name, "--if-not-exists").stdout == ""
    tools.tool("topics", "--alter", *name, "--partitions", "3")
    described = tools.tool("topics", "--describe", *name).stdout.splitlines()
    assert [column.partition(":")[0] for column in described[0].split("\t")] == [
        "Topic", "TopicId", "PartitionCount", "ReplicationFactor", "Configs",
    ]  # fmt: skip
    assert described[0].endswith("PartitionCount: 3\tReplicationFactor: 3\tConfigs: min.insync.replicas=2")
    assert [line.split("\t")[2] for line in described[1:]] == ["Partition: 0", "Partition: 1", "Partition: 2"]
    assert all(line.endswith("\tElr: \tLastKnownElr: ") for line in described[1:])
    assert tools.tool("topics", "--describe", "--under-replicated-partitions").stdout == ""
    assert "made" in tools.tool("topics", "--list").stdout.splitlines()
    altered = tools.tool("configs", "--alter", "--entity-type", "topics", "--entity-name", "made",
                         "--add-config", "cleanup.policy=[compact,delete]")  # fmt: skip
    assert altered.stdout == "Completed updating config for topic made.\n"
    shown = tools.tool("configs", "--describe", *name).stdout
    assert "  cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=" in shown
    rejected = tools.tool("configs", "--alter", *name, "--delete-config", "segment.bytes", exit_code=1)
    assert "Invalid config(s): segment.bytes" in rejected.stderr
    unknown = tools.tool("configs", "--alter", *name, "--add-config", "retention=1", exit_code=1).stderr
    assert "Unknown topic config name: retention" in unknown and "--describe --all --topic made" in unknown
    tools.tool("topics", "--delete", *name)
    assert "does not exist as expected" in tools.tool("topics", "--delete", *name, exit_code=1).stderr


def test_broker_defaults_are_set_described_and_deleted(tools: Tools) -> None:
    defaults = ("configs", "--alter", "--broker-defaults")
    altered = tools.tool(*defaults, "--add-config", "log.retention.ms=123456789")
    assert altered.stdout == "Completed updating default config for brokers in the cluster.\n"
    shown = tools.tool("configs", "--describe", "--entity-type", "brokers", "--entity-default").stdout
    assert shown == (
        "Default configs for brokers in the cluster are:\n  log.retention.ms=123456789 sensitive=false "
        "synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:log.retention.ms=123456789}\n  min.insync.replicas=1 sensitive=false "
        "synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1}\n"
    )
    assert tools.tool("configs", "--describe", "--entity-type", "brokers").stdout.endswith(shown)
    assert "log.retention.ms=123456789" in tools.tool("configs", "--describe", "--all", "--broker", "2").stdout
    rejected = tools.tool(*defaults, "--add-config", "node.id=7", exit_code=1).stderr
    assert "node.id" in rejected and "--describe --all --entity-type brokers" in rejected
    assert tools.tool(*defaults, "--delete-config", "log.retention.ms").stdout == altered.stdout
    again = tools.tool(*defaults, "--delete-config", "log.retention.ms", exit_code=1)
    assert "Invalid config(s): log.retention.ms\nSet on all brokers: min.insync.replicas." in again.stderr


def test_quotas_of_users_and_clients_are_set_shown_and_removed(tools: Tools) -> None:
    both = ("--entity-type", "users", "--entity-default", "--entity-type", "clients", "--entity-name", "app")
    altered = tools.tool("configs", "--alter", *both, "--add-config", "producer_byte_rate=1000,consumer_byte_rate=2000")
    assert altered.stdout == "Completed updating default config for users in the cluster.\n"
    assert tools.tool("configs", "--alter", "--client", "app", "--add-config", "producer_byte_rate=3000").stdout == (
        "Completed updating config for client app.\n"
    )
    assert tools.tool("configs", "--describe", "--user-defaults", "--client", "app").stdout == (
        "Quota configs for the default user-principal, client-id 'app' are "
        "consumer_byte_rate=2000.0, producer_byte_rate=1000.0\n"
    )
    clients = ("configs", "--describe", "--entity-type", "clients")
    assert tools.tool(*clients).stdout == "Quota configs for client-id 'app' are producer_byte_rate=3000.0\n"
    ignored = tools.tool("configs", "--alter", "--client", "app", "--add-config", "request_percentage=5.5")
    assert "request_percentage has no effect" in ignored.stderr
    tools.tool("configs", "--alter", "--client", "app", "--delete-config", "request_percentage")
    missing = tools.tool("configs", "--alter", "--client", "app", "--delete-config", "consumer_byte_rate", exit_code=1)
    assert "Invalid config(s): consumer_byte_rate\nSet: producer_byte_rate." in missing.stderr
    tools.tool("configs", "--alter", "--client", "app", "--delete-config", "producer_byte_rate")
    tools.tool("configs", "--alter", *both, "--delete-config", "producer_byte_rate,consumer_byte_rate")
    assert tools.tool(*clients, "--entity-type", "users").stdout == ""


def test_console_consumer_commits_its_position_in_a_partition_without_records(tools: Tools) -> None:
    tools.tool("topics", "--create", "--topic", "halves", "--partitions", "2")
    tools.tool("console-producer", "--topic", "halves", lines="1\n")
    tools.tool("console-consumer", "--topic", "halves", "--group", "halves", "--from-beginning", "--max-messages", "1")
    rows = tools.tool("consumer-groups", "--describe", "--group", "halves").stdout.strip().splitlines()[1:]
    assert sorted(row.split()[3] for row in rows) == ["0", "1"]


def test_group_is_described_reset_and_deleted(tools: Tools) -> None:
    tools.tool("console-producer", "--topic", "moved", lines="1\n2\n3\n4\n")
    consume = ("console-consumer", "--topic", "moved", "--group", "movers", "--from-beginning", "--max-messages")
    assert tools.tool(*consume, "4").stdout == "1\n2\n3\n4\n"
    described = tools.tool("consumer-groups", "--describe", "--group", "movers")
    assert described.stderr == "\nConsumer group 'movers' has no active members.\n"
    assert described.stdout.split()[9:15] == ["movers", "moved", "0", "4", "4", "0"]
    reset = ("consumer-groups", "--reset-offsets", "--group", "movers", "--topic", "moved", "--shift-by", "-3")
    assert tools.tool(*reset, "--dry-run").stdout.split()[4:] == ["movers", "moved", "0", "1"]
    assert tools.tool(*reset, "--execute").stdout.split()[4:] == ["movers", "moved", "0", "1"]
    assert tools.tool(*consume, "3").stdout == "2\n3\n4\n"
    assert "movers" in tools.tool("consumer-groups", "--list").stdout.splitlines()
    delete_offsets = ("consumer-groups", "--delete-offsets", "--group", "movers", "--topic")
    deleted = tools.tool(*delete_offsets, "moved").stdout.splitlines()
    assert deleted[0] == "Request succeed for deleting offsets with topic moved group movers"
    assert [line.split() for line in deleted[3:]] == [["moved", "0", "Successful"]]
    assert tools.tool("consumer-groups", "--describe", "--group", "movers").stdout == ""
    rejected = tools.tool(*delete_offsets, "moved:9", exit_code=1)
    assert "Error: UNKNOWN_TOPIC_OR_PARTITION" in rejected.stdout and "topics --describe" in rejected.stderr
    unknown_group = ("consumer-groups", "--delete-offsets", "--group", "missing", "--topic", "moved")
    assert "'missing' does not exist." in tools.tool(*unknown_group, exit_code=1).stderr
    tools.tool("consumer-groups", "--delete", "--group", "movers")
    gone = tools.tool("consumer-groups", "--describe", "--group", "movers", exit_code=1)
    assert "Consumer group 'movers' does not exist." in gone.stderr


def test_avro_round_trips_through_brokers(tools: Tools, tmp_path: Path) -> None:
    schema = tmp_path / "order.avsc"
    schema.write_text(AVRO)
    avro = ("--value-format", "avro", "--value-schema", str(schema))
    bad = tools.tool("console-producer", "--topic", "avro", *avro, lines='{"id": 7}\n{"id": "x"}\n', exit_code=1)
    assert "is not valid avro" in bad.stderr
    assert tools.tool("get-offsets", "--topic", "avro").stdout == "avro:0:1\n"
    read = ("--topic", "avro", "--partition", "0", "--from-beginning", "--max-messages", "1")
    assert tools.tool("console-consumer", *read, *avro).stdout == '{"id":7}\n'


def test_performance_and_dump_log_output_matches_kafka(tools: Tools) -> None:
    produced = tools.run(
        "producer-perf-test", "--topic", "speed", "--num-records", "500", "--record-size", "100", "--throughput", "-1",
        "--producer-props", "acks=all", f"bootstrap.servers={tools.servers}",
    )  # fmt: skip
    assert produced.stdout.startswith("500 records sent, ")
    assert produced.stdout.endswith(" ms 99.9th.\n")
    consumed = tools.tool("consumer-perf-test", "--topic", "speed", "--messages", "500").stdout.splitlines()
    assert consumed[0].startswith("start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg")
    assert consumed[1].split(", ")[4] == "500"
    nothing = tools.tool("consumer-perf-test", "--include", "none.*", "--messages", "1", "--timeout", "3000")
    assert "Subscribed topic not available: ^(none.*)$" in nothing.stderr
    log = sorted(tools.home.glob("*/data/*/orders-0/*.log"))[0]
    dumped = tools.run("dump-log", "--files", str(log), "--print-data-log").stdout.splitlines()
    assert dumped[:2] == [f"Dumping {log}", "Log starting offset: 0"]
    assert any(line.endswith("headerKeys: [source] key: k1 payload: first") for line in dumped)


@pytest.mark.parametrize(
    ("words", "exit_code", "expected_text"),
    [
        (["console-producer", "--topic", "t"], 2, 'Missing required argument "[bootstrap-server]"'),
        (["console-consumer", "--bootstrap-server", "x:1", "--topic", "t", "--offset", "3"], 2, "partition is requi"),
        (["topics", "--bootstrap-server", "x:1"], 2, "Command must include exactly one action"),
        (["topics", "--bootstrap-server", DEAD_ADDRESS, "--list", "--timeout", "500"], 1, "a broker is listening"),
        (["dump-log"], 2, 'Missing required argument "[files]"'),
    ],
)  # fmt: skip
def test_an_error_has_a_remedy_and_an_exit_code(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, words: list[str], exit_code: int, expected_text: str
) -> None:
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    done = run_in_process(*words)
    assert (done.returncode, done.stdout) == (exit_code, ""), done.stderr
    assert expected_text in done.stderr and "Traceback" not in done.stderr


def test_ctrl_c_discards_buffered_records_if_no_broker_is_reachable(tmp_path: Path) -> None:
    words = ["console-producer", "--bootstrap-server", DEAD_ADDRESS, "--topic", "t", "--sync"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([*COMMAND, *words], env=Tools(tmp_path).environment, text=True, **pipes) as producer:
        producer.stdin.write("hello\n")
        producer.stdin.flush()
        assert producer.stderr.readline() == f"No response from a broker at {DEAD_ADDRESS}; retrying.\n"
        assert "Waiting for 1 record to" in producer.stderr.readline()
        producer.send_signal(signal.SIGINT)
        assert producer.wait(20) == 130
        assert "PURGE_QUEUE" in producer.stderr.read()


def test_replicas_are_reassigned_and_leaders_elected(tools: Tools, tmp_path: Path) -> None:
    tools.tool("topics", "--create", "--topic", "moving", "--replica-assignment", "1:2")
    topics, plan = tmp_path / "topics.json", tmp_path / "plan.json"
    topics.write_text('{"version": 1, "topics": [{"topic": "moving"}]}')
    generated = tools.tool(
        "reassign-partitions", "--generate", "--topics-to-move-json-file", str(topics), "--broker-list", "2,3"
    )
    plan.write_text(generated.stdout.splitlines()[-1])
    move = ("reassign-partitions", "--reassignment-json-file", str(plan))
    executed = tools.tool(*move, "--execute", "--throttle", "50000000")
    assert "throttle limit was set to 50000000 B/s" in executed.stdout
    assert '"partition":0,"replicas":[1,2],"log_dirs":["any","any"]' in executed.stdout
    assert executed.stdout.endswith("Successfully started partition reassignment for moving-0\n")
    done = "Status of partition reassignment:\nReassignment of partition moving-0 is completed.\n"
    deadline_s = time.monotonic() + 20
    while tools.tool(*move, "--verify", "--preserve-throttles").stdout != done:
        assert time.monotonic() < deadline_s
    describe = ("configs", "--describe", "--entity-type")
    throttled = tools.tool(*describe, "topics", "--entity-name", "moving").stdout
    assert "leader.replication.throttled.replicas=0:1,0:2 " in throttled
    assert "follower.replication.throttled.replicas=0:3 " in throttled
    assert "throttled.rate=50000000" in tools.tool(*describe, "brokers", "--entity-name", "3").stdout
    assert tools.tool(*move, "--verify").stdout.endswith("Clearing topic-level throttles on topic moving\n")
    while "throttled" in tools.tool(*describe, "brokers").stdout or tools.tool(*move, "--verify").stdout != done:
        assert time.monotonic() < deadline_s + 120  # brokers apply metadata asynchronously
    assert tools.tool("reassign-partitions", "--list").stdout == "No partition reassignments found.\n"
    cancelled = tools.tool(*move, "--cancel").stdout
    assert cancelled == "None of the specified partition reassignments are active.\n"
    plan.write_text('{"version": 1, "partitions": [{"topic": "moving", "partition": 0, "replicas": [2, 9]}]}')
    assert "moving-0" in tools.tool(*move, "--execute", exit_code=1).stderr
    elected = tools.tool("leader-election", "--election-type", "preferred", "--topic", "moving", "--partition", "0")
    assert "moving-0" in elected.stdout
    rejected = tools.tool("leader-election", "--election-type", "preferred", "--topic", "no", "--partition", "0",
                         exit_code=1)  # fmt: skip
    assert "Error completing leader election (PREFERRED) for partition: no-0" in rejected.stdout


def test_get_offsets_output_matches_kafka(tools: Tools) -> None:
    tools.tool("topics", "--create", "--topic", "counted", "--partitions", "11", "--replication-factor", "3")
    tools.tool("console-producer", "--topic", "counted", lines="a\n")
    lines = tools.tool("get-offsets", "--topic", "counted").stdout.splitlines()
    assert [line.rpartition(":")[0] for line in lines[:4]] == ["counted:0", "counted:1", "counted:10", "counted:2"]
    assert sorted(line.rpartition(":")[2] for line in lines) == ["0"] * 10 + ["1"]
    [found] = tools.tool("get-offsets", "--topic", "counted", "--time", "1").stdout.splitlines()
    assert found.endswith(":0"), "offset 0 is the first record after the timestamp"
    two = tools.tool("get-offsets", "--topic-partitions", "counted:3-5,other", "--time", "earliest")
    assert two.stdout == "counted:3:0\ncounted:4:0\n"
    nothing = tools.tool("get-offsets", "--topic", "counted", "--partitions", "99", exit_code=1)
    assert "Could not match any topic-partitions with the specified filters" in nothing.stderr


def test_quorum_features_and_log_directories_are_described(tools: Tools) -> None:
    status = tools.tool("metadata-quorum", "describe", "--status").stdout.splitlines()
    assert [line.partition(":")[0] for line in status] == [
        "ClusterId", "LeaderId", "LeaderEpoch", "HighWatermark", "MaxFollowerLag", "MaxFollowerLagTimeMs",
        "CurrentVoters", "CurrentObservers",
    ]  # fmt: skip
    rows = tools.tool("metadata-quorum", "describe", "--replication", "--human-readable").stdout.splitlines()
    assert [row.split("\t")[-2].strip() for row in rows] == ["Status", "Leader", "Follower", "Follower"]
    assert rows[1].split("\t")[4].strip().endswith("ms ago")
    name = "eligible.leader.replicas.version"
    changed = tools.tool("features", "downgrade", "--feature", f"{name}=0")
    assert changed.stdout == f"{name} was downgraded to 0.\n"
    assert f"Feature: {name}\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 0" in (
        tools.tool("features", "describe").stdout
    )
    assert (
        "metadata.version\tSupportedMinVersion: 3.3-IV3\tSupportedMaxVersion: 4.2-IV1\t"
        in tools.tool("features", "describe").stdout
    )
    rejected = tools.tool("features", "upgrade", "--feature", f"{name}=7", exit_code=1)
    assert "Supported levels are 0 to 1." in rejected.stderr
    tools.tool("features", "upgrade", "--feature", f"{name}=1")
    described = tools.tool("log-dirs", "--describe", "--broker-list", "1,3").stdout.splitlines()
    assert described[1] == "Received log directory information from brokers 1,3"
    assert [broker["broker"] for broker in json.loads(described[2])["brokers"]] == [1, 3]
    assert "do not exist" in tools.tool("log-dirs", "--describe", "--broker-list", "9", exit_code=1).stderr
