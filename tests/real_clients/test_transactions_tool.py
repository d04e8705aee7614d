"""`fencepost transactions` lists, describes and ends transactions on live brokers, with Kafka's columns."""

from __future__ import annotations

import pytest
from confluent_kafka import KafkaException, Producer
from tests.cli.in_process import run_in_process
from three_brokers import ThreeBrokers

from fencepost import Cluster

pytestmark = [pytest.mark.live, pytest.mark.thorough]


def tool(cluster: ThreeBrokers, *arguments: str) -> tuple[int, list[list[str]], str]:
    """Run the command and return its exit code, table cells and standard error."""
    done = run_in_process("transactions", "--bootstrap-server", cluster.bootstrap, *arguments)
    rows = [[cell.strip() for cell in line.split("\t")[:-1]] for line in done.stdout.splitlines()]
    return done.returncode, rows, done.stderr


def open_transaction(cluster: ThreeBrokers, topic: str, name: str) -> Producer:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": name})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce(topic, b"v", partition=0)
    producer.flush(30)
    return producer


def test_an_open_transaction_is_found_and_aborted(cluster: ThreeBrokers) -> None:
    topic = cluster.new_topic()
    producer = open_transaction(cluster, topic, "opened")
    code, rows, _ = tool(cluster, "list")
    assert code == 0 and rows[0] == ["TransactionalId", "Coordinator", "ProducerId", "TransactionState"]
    assert [row[3] for row in rows if row[0] == "opened"] == ["Ongoing"]
    code, rows, _ = tool(cluster, "describe", "--transactional-id", "opened")
    assert code == 0 and dict(zip(*rows, strict=True))["TopicPartitions"] == f"{topic}-0"
    partition_options = ("--topic", topic, "--partition", "0")
    code, rows, _ = tool(cluster, "describe-producers", *partition_options)
    assert code == 0 and rows[1][-1] == "0", "the transaction should start at offset 0"
    assert tool(cluster, "abort", *partition_options, "--start-offset", "0")[0] == 0
    assert tool(cluster, "describe-producers", *partition_options)[1][1][-1] == "None"
    assert tool(cluster, "abort", *partition_options, "--start-offset", "0")[0] == 1, (
        "no transaction should remain open"
    )
    producer.abort_transaction(30)


def test_force_terminate_waits_for_the_first_producer_ids() -> None:
    with Cluster(brokers=1, controllers=1, config={"transaction.state.log.num.partitions": 1}) as fresh:
        code, _, errors = tool(fresh, "force-terminate", "--transactional-id", "unused")
    assert code == 0, errors


def test_force_terminate_fences_the_producer(cluster: ThreeBrokers) -> None:
    producer = open_transaction(cluster, cluster.new_topic(), "shut-out")
    assert tool(cluster, "force-terminate", "--transactional-id", "shut-out")[0] == 0
    with pytest.raises(KafkaException):
        producer.commit_transaction(30)


@pytest.mark.parametrize(
    ("arguments", "code", "expected_error"),
    [
        (["describe", "--transactional-id", "nobody"], 1, "TRANSACTIONAL_ID_NOT_FOUND"),
        (["describe"], 2, "--transactional-id"),
        (["abort", "--topic", "orders", "--partition", "0"], 2, "--start-offset"),
        (["describe-producers", "--topic", "no-such-topic", "--partition", "0"], 1, "there is no partition"),
        (["find-hanging"], 2, "--broker-id"),
        (["lst"], 2, "find-hanging"),
    ],
)
def test_invalid_command_reports_an_error(
    cluster: ThreeBrokers, arguments: list[str], code: int, expected_error: str
) -> None:
    found, rows, stderr = tool(cluster, *arguments)
    assert (found, rows) == (code, []) and expected_error in stderr and "Traceback" not in stderr
