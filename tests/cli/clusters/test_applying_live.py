"""`up --from` on a new, a running and a stopped cluster."""

import json

import pytest
from tests.cli.command_line import QuickShell

import fencepost
from fencepost.lab.supervisor.client import send_command

pytestmark = [pytest.mark.live, pytest.mark.thorough]

FIELD = {"name": "id", "type": "int"}


class Project:
    def __init__(self, folder):
        self.folder, self.shell = folder, QuickShell(folder / "home")
        self.shell.environment.pop("BOOTSTRAP_SERVERS", None)

    def write(self, name, content):
        (self.folder / name).write_text(json.dumps(content))

    def write_schema(self, *fields):
        self.write("order.avsc", {"type": "record", "name": "Order", "fields": fields})

    def write_records(self, *ids):
        (self.folder / "orders.jsonl").write_text("".join(f'{{"value": {{"id": {each}}}}}\n' for each in ids))

    def up(self, orders, brokers=1, config=None, **topics):
        topics["orders"] = {"partitions": 1, "value-schema": "order.avsc", "records": "orders.jsonl", **orders}
        cluster = {"brokers": brokers, "controllers": 1, "config": config or {}, "topics": topics}
        self.write("dev.yaml", {"lab": "v2", "name": "dev", "cluster": cluster})
        return self.shell.run("up", "-d", "--port", "0", "--json", "--from", str(self.folder / "dev.yaml"))

    def changes(self, *arguments, **keys):
        done = self.up(*arguments, **keys)
        assert done.returncode == 0, done.stderr
        changes = json.loads(done.stdout)["changes"]
        return changes["brokers"], changes["topics"]


@pytest.fixture
def project(tmp_path):
    project = Project(tmp_path)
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
    assert "other records" not in project.up(grown, 2, {"message.max.bytes": 5000}).stdout
    project.write_records(1, 1, 2)
    assert "orders was created with other records" in project.up(grown, 2, {"message.max.bytes": 5000}).stdout

    # The state that a start leaves when it is killed after two of these records.
    data = project.folder / shell.run_json("down")["data_directory"]
    settings = json.loads((data / "settings.json").read_text())
    settings["applied"]["unfilled_topics"] = ["orders"]
    (data / "settings.json").write_text(json.dumps(settings))
    project.write_schema(FIELD)
    (project.folder / "orders.jsonl").write_text('{"value": {"id": 1}, "partition": 0}\n' * 3)
    assert project.changes(grown, 2) == (
        ["message.max.bytes 5000 → 1048588"],
        {"orders": ["completed to 3 records from orders.jsonl"]},
    )
    reading = "--topic", "orders", "--from-beginning", "--value-format", "avro", "--max-messages", "3"
    assert shell.run("console-consumer", *reading).stdout == '{"id":1}\n' * 3
    assert [row["replicas"][0]["log_end_offset"] for row in shell.run_json("topic", "describe", "orders")] == [3, 0]


def test_python_cluster_starts_from_the_file(project, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(project.shell.home))
    topics = {"orders": {"value-schema": "order.avsc", "records": "orders.jsonl"}}
    section = {"brokers": 1, "controllers": 1, "profile": "steady", "topics": topics}
    project.write("dev.yaml", {"lab": "v2", "name": "dev", "cluster": section})
    with fencepost.Cluster(file=project.folder / "dev.yaml") as cluster:
        assert cluster.schema_registry_url and send_command(cluster.name, "ps")["profile"] == "steady"
        assert [row["replicas"][0]["log_end_offset"] for row in send_command(cluster.name, "topic-describe")] == [2]
        with pytest.raises(fencepost.LabError, match="is running"):
            fencepost.Cluster(name=cluster.name, topics={"other": 1}).open()
