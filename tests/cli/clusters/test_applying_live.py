"""`up --from` on a new, a running and a stopped cluster."""

import json

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from tests.cli.command_line import QuickShell, run_in_home
from tests.doubles.waiting import SOON_S, eventually

import fencepost
from fencepost.lab.supervisor.client import is_running, send_command

pytestmark = [pytest.mark.live, pytest.mark.thorough]

FIELD = {"name": "id", "type": "int"}


class Project:
    def __init__(self, folder):
        self.folder, self.shell = folder, QuickShell(folder / "home")
        self.shell.environment.pop("BOOTSTRAP_SERVERS", None)
        self.up_command = "up", "-d", "--port", "0", "--json", "--from", str(folder / "dev.yaml")

    def write(self, name, content):
        (self.folder / name).write_text(json.dumps(content))

    def write_schema(self, *fields):
        self.write("order.avsc", {"type": "record", "name": "Order", "fields": fields})

    def write_records(self, *ids):
        (self.folder / "orders.jsonl").write_text("".join(f'{{"value": {{"id": {each}}}}}\n' for each in ids))

    def up(self, orders, brokers=1, config=None, *, options=(), **topics):
        topics["orders"] = {"partitions": 1, "value-schema": "order.avsc", "records": "orders.jsonl", **orders}
        cluster = {"brokers": brokers, "controllers": 1, "config": config or {}, "topics": topics}
        self.write("dev.yaml", {"lab": "v2", "name": "dev", "cluster": cluster})
        if is_running("default"):  # then the command only calls the supervisor
            return run_in_home(self.shell.home, *self.up_command, *options)
        return self.shell.run(*self.up_command, *options)

    def changes(self, *arguments, **keys):
        done = self.up(*arguments, **keys)
        assert done.returncode == 0, done.stderr
        changes = json.loads(done.stdout)["changes"]
        return changes["brokers"], changes["topics"]


@pytest.fixture
def project(tmp_path, monkeypatch):
    project = Project(tmp_path)
    monkeypatch.setenv("FENCEPOST_HOME", str(project.shell.home))
    project.write_schema(FIELD)
    project.write_records(1, 1)
    yield project
    project.shell.run("down", "--purge")


def test_cluster_follows_its_file(project):
    shell = project.shell
    created = ["created", "with 2 records from orders.jsonl", "order.avsc is version 1 of orders-value"]
    assert project.changes({}) == ([], {"orders": created})

    project.write_schema(FIELD, {"name": "item", "type": "string"})
    rejected = project.up({}, brokers=2, audit={})
    assert rejected.returncode == 2 and "incompatible" in rejected.stderr
    assert [row["topic"] for row in shell.run_json("topic", "describe")] == ["orders"]

    project.write_schema(FIELD, {"name": "item", "type": "string", "default": ""})
    grown = {"partitions": 2, "replication-factor": 2}
    assert project.changes(grown, 2, {"message.max.bytes": 5000}) == (
        ["b2 added", "message.max.bytes 1048588 → 5000"],
        {"orders": ["partitions 1 → 2", "replication factor 1 → 2", "order.avsc is version 2 of orders-value"]},
    )
    assert [len(row["isr"]) for row in shell.run_json("topic", "describe")] == [2, 2]
    assert project.changes(grown, 2, {"message.max.bytes": 5000}) == ([], {})
    again = shell.run(*project.up_command)
    assert again.returncode == 0 and "other records" not in again.stdout
    project.write_records(1, 1, 2)
    (note,) = json.loads(project.up(grown, 2, {"message.max.bytes": 5000}).stdout)["changes"]["notes"]
    assert "orders was created with other records" in note and "add --reset" in note

    # The state that a start leaves when it is killed after two of these records.
    data = project.folder / shell.run_json("down")["data_directory"]
    before = {path: path.read_bytes() for path in data.rglob("*") if path.is_file()}
    preview = project.changes({"partitions": 2}, 2, {"message.max.bytes": 5000}, options=["--dry-run"])
    assert preview == ([], {"orders": ["replication factor 2 → 1"]})
    assert {path: path.read_bytes() for path in data.rglob("*") if path.is_file()} == before
    settings = json.loads((data / "settings.json").read_text())
    settings["applied"]["unfilled_topics"] = ["orders"]
    (data / "settings.json").write_text(json.dumps(settings))
    project.write_schema(FIELD)
    (project.folder / "orders.jsonl").write_text('{"value": {"id": 1}, "partition": 0}\n' * 3)
    _, preview = project.changes(grown, 2, options=["--dry-run"])
    assert preview == {"orders": ["completed to 3 records from orders.jsonl"]}
    assert project.changes(grown, 2) == (
        ["message.max.bytes 5000 → 1048588"],
        {"orders": ["completed to 3 records from orders.jsonl"]},
    )
    reading = "--topic", "orders", "--from-beginning", "--value-format", "avro", "--max-messages", "3"
    assert shell.run("console-consumer", *reading).stdout == '{"id":1}\n' * 3
    assert [row["replicas"][0]["log_end_offset"] for row in shell.run_json("topic", "describe", "orders")] == [3, 0]


def test_python_cluster_starts_from_the_file(project):
    topics = {"orders": {"value-schema": "order.avsc", "records": "orders.jsonl"}}
    section = {"brokers": 1, "controllers": 1, "profile": "steady", "topics": topics}
    project.write("dev.yaml", {"lab": "v2", "name": "dev", "cluster": section})
    with fencepost.Cluster(file=project.folder / "dev.yaml") as cluster:
        assert cluster.schema_registry_url and send_command(cluster.name, "ps")["profile"] == "steady"
        assert [row["replicas"][0]["log_end_offset"] for row in send_command(cluster.name, "topic-describe")] == [2]
        with pytest.raises(fencepost.LabError, match="is running"):
            fencepost.Cluster(name=cluster.name, topics={"other": 1}).open()
        check_reset(project, cluster)


def check_reset(project, cluster):
    def end_offsets():
        rows = [row for row in send_command(cluster.name, "topic-describe") if not row["topic"].startswith("__")]
        return [(row["topic"], row["replicas"][0]["log_end_offset"]) for row in rows]

    def reset(*options):
        file = str(project.folder / "dev.yaml")
        return project.shell.run("up", "--name", cluster.name, "--from", file, "--reset", *options)

    servers = {"bootstrap.servers": cluster.bootstrap}
    consumers = [
        Consumer({**servers, "group.id": protocol, "group.protocol": protocol, "client.id": f"{protocol}-app"})
        for protocol in ("classic", "consumer")
    ]
    for consumer in consumers:
        consumer.subscribe(["orders"])
    eventually(lambda: all(consumer.poll(0) or consumer.assignment() for consumer in consumers))
    cluster.create_topic("scratch")
    cluster.fault("add-partitions", {"topic": "orders", "total": 2})
    producer = Producer({**servers, "transactional.id": "checkout"})
    producer.init_transactions(SOON_S)
    producer.begin_transaction()
    producer.produce("scratch", b"open")
    producer.send_offsets_to_transaction([TopicPartition("orders", 0, 2)], consumers[0].consumer_group_metadata())
    assert producer.flush(SOON_S) == 0
    used = [("orders", 2), ("orders", 0), ("scratch", 1)]

    with pytest.raises(fencepost.LabError, match=r"(?s)classic has 1 member: classic-app.*consumer-app"):
        cluster.reset()
    for consumer in consumers:
        consumer.close()
    assert reset("--dry-run").stdout.splitlines()[1:] == [
        "  orders   back to its 2 records (it had up to 2 records), partitions 2 → 1",
        "  scratch  deleted, with up to 1 record",
        "  Group classic would be deleted.",
        "  Group consumer would be deleted.",
        "  The open transaction of checkout would be aborted.",
        "This was a dry run. Nothing was changed.",
    ]
    assert end_offsets() == used

    cluster.fault("slow", "b1 -> c1", latency="1ms", optional=True)
    with pytest.warns(UserWarning, match=r"\(slow .*b1.*\) is still active"):
        cluster.reset()
    admin = AdminClient(servers)
    assert end_offsets() == [("orders", 2)]
    assert admin.list_consumer_groups().result(SOON_S).valid == []
    assert cluster.is_true("acked == 0")
    with pytest.raises(KafkaException, match="fenced"):
        producer.commit_transaction(SOON_S)

    send_command(cluster.name, "sample-start", consumers=0, topic="samples")
    assert "sample clients are running: shop" in reset().stderr


def test_failure_halfway_lists_what_was_applied(project):
    shell = project.shell
    assert shell.run("up", "-d", "-n", "1", "-c", "1", "--port", "0").returncode == 0
    assert "was never applied" in project.up({}, options=["--reset"]).stderr

    assert shell.run("break", "config", "{broker: b1, set: {message.max.bytes: 10}}").returncode == 0
    failed = project.up({}, refunds={"records": 1})
    assert failed.stderr.splitlines()[1:-1] == [
        "Applied:",
        "  refunds  created",
        "  orders  created, order.avsc is version 1 of orders-value",
        "Begun, and possibly applied in part or in full:",
        "  refunds  with 1 record",
        "Not applied:",
        "  orders  with 2 records from orders.jsonl",
    ]
    assert shell.run("break", "config", "{broker: b1, set: {message.max.bytes: null}}").returncode == 0
    completed = {"refunds": ["completed to 1 record"], "orders": ["completed to 2 records from orders.jsonl"]}
    assert project.changes({}, refunds={"records": 1}) == ([], completed)
