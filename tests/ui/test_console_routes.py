"""The routes of the Messages view, on a cluster that requires TLS and a login."""

import json
import os
import random
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, ShareConsumer, TopicPartition
from starlette.testclient import TestClient
from tests.doubles.waiting import eventually
from tests.ui.live_cluster import running_cluster, running_registry, write_transactions

from fencepost.base.trace.recorder import checksum_of
from fencepost.lab.faults.parsing import fault_request
from fencepost.lab.supervisor.client import send_command
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.web.server import make_app

pytestmark = [pytest.mark.live, pytest.mark.thorough]


class Api:
    def __init__(self, client, config):
        self.client, self.config = client, config

    def get(self, route, **parameters):
        return self.client.get(route, params=parameters).json()

    def post(self, route, **body):
        return self.client.post(route, json=body).json()

    def do(self, route, **body):
        response = self.post(route, **body, execute=True)
        assert "cause" not in response
        return response

    def reports(self, topic, **query):
        return [json.loads(line) for line in self.client.post("messages", json={"topic": topic, **query}).iter_lines()]

    def rows(self, topic, **query):
        """Return the rows of all pages."""
        page = self.reports(topic, **query)[-1]
        assert page["problems"] == []
        return page["rows"] + (self.rows(topic, **query | {"within": page["rest"]}) if page["rest"] else [])

    def record(self, topic, offset):
        return self.get("record", topic=topic, partition=0, offset=offset, epoch=0)

    def topics(self):
        return {topic["name"]: topic["partitions"] for topic in self.get("listing")["topics"]}

    def create(self, topic, partitions=1, values=(), **configs):
        self.do("create-topic", topic=topic, partitions=partitions, replicas=1, configs=configs)
        eventually(lambda: self.reports(topic)[-1].get("problems") == [], timeout_s=90)
        producer = Producer(self.config)
        for value in values:
            producer.produce(topic, value, partition=0)
        assert producer.flush(60) == 0


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        app, url = make_app(8123, "secret", cluster="default"), "http://127.0.0.1:8123/api/clusters/default/"
        with (
            running_cluster("-n", "1", "--security", "both", "--schema-registry") as (config, _),
            TestClient(app, base_url=url, headers={"Authorization": "Bearer secret"}) as client,
        ):
            yield Api(client, config)


def run(response, directory):
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    subprocess.run(["sh", "-ec", response["command"]], cwd=directory, env=os.environ | {"PATH": path}, check=True)


def test_pages_have_each_record_once_whatever_the_timestamps(api):
    api.create("pages", 3, **{"retention.ms": "-1"})
    rng, logs = random.Random(1), [[], [], []]
    producer = Producer({**api.config, "batch.num.messages": 37, "compression.type": "lz4", "enable.idempotence": True})
    for number in range(400):
        partition, time_ms = rng.randrange(3), 1000 + number + rng.randrange(40)
        value = rng.choice(["Straße", "road"])
        producer.produce("pages", value, partition=partition, timestamp=time_ms)
        logs[partition].append((time_ms, value))
    producer.flush(60)
    for query, offsets_of in [
        ({"start": "newest"}, lambda log: reversed(range(len(log)))),
        ({"start": "oldest"}, lambda log: range(len(log))),
        ({"start": "offset", "at": 110}, lambda log: range(110, len(log))),
        ({"start": "time", "at": 1300}, lambda log: range([one >= 1300 for one, _ in log].index(True), len(log))),
        ({"start": "time", "at": 9999}, lambda log: []),
        ({"text": "STRASSE"}, lambda log: [offset for offset, one in enumerate(log) if "Straße" in one][::-1]),
    ]:
        rows = api.rows("pages", **query)
        for partition, log in enumerate(logs):
            assert [row["offset"] for row in rows if row["partition"] == partition] == list(offsets_of(log)), query


def test_search_covers_the_whole_topic_and_reports_progress(api):
    api.create("large", values=["x" * 9000 + "Needle", *["y" * 600_000] * 12, *["hay"] * 25_000])
    *steps, last = api.reports("large", text="needle")
    assert (last["matches"], last["searched"]) == (1, 25_013)
    assert last["rows"][0]["value"]["text"].endswith("Needle")
    assert 0 < steps[0]["progress"] < steps[-1]["progress"]
    assert api.reports("large", text="needle", after=last["settled"])[-1]["searched"] == 0


def test_each_record_has_the_outcome_of_its_transaction(api):
    api.create("payments", 2)
    _producers, outcomes = write_transactions(api.config, "payments", seed=1)
    assert set(outcomes.values()) == {"", "open", "committed", "aborted"}
    for start in ("newest", "oldest"):
        rows = api.rows("payments", start=start, size=7)
        assert {(row["partition"], row["offset"]): row["transaction"] for row in rows} == outcomes


def test_marker_far_behind_an_open_transaction_decides_its_records(api):
    api.create("held")
    producers = [Producer({**api.config, "transactional.id": name}) for name in ("holds", "aborts")]
    for producer in producers:
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce("held", "x" * 900_000)
        producer.flush(60)
    producers[1].abort_transaction(60)
    eventually(lambda: api.record("held", 2) == {"absence": "marker"}, timeout_s=90)
    assert [row["transaction"] for row in api.rows("held")] == ["aborted", "open"]


def test_resent_record_has_the_same_bytes(api):
    values = [None, b"", b"\xff\x00", b"\0\0\0\0\x63unknown", b'{"id":12345678901234567890,\r\n"a":1.10}']
    api.create("kinds", values=values)
    for offset, value in enumerate(values):
        draft = api.record("kinds", offset)["value"]["draft"]
        copy = api.record("kinds", api.do("send", topic="kinds", value=draft, headers=[["a", draft]] * 2)["offset"])
        fields = [copy["value"], *(field for _, field in copy["headers"])]
        assert [field.get("hex") for field in fields] == [None if value is None else value.hex(" ")] * 3
    assert copy["value"]["text"] == '{\n  "id": 12345678901234567890,\n  "a": 1.10\n}'


def test_topic_with_a_schema_encodes_a_record_or_names_the_wrong_field(api, tmp_path):
    api.create("orders")
    order = '{"id": 9223372036854775807, "item": "it\'s $(tea)", "price": 19.90, "due": "2027-03-06"}'
    record = {"topic": "orders", "key": {"text": "k"}, "value": {"text": order}, "headers": [["a", {"text": "1"}]]}
    assert "value.price" in api.post("send", topic="orders", value={"text": order.replace("19.90", '"free"')})["cause"]
    run(api.do("send", **record), tmp_path)
    assert [row["value"]["text"] for row in api.rows("orders", text='"ID": 9')] == [order, order]
    first, second = api.record("orders", 0), api.record("orders", 1)
    assert all(first[part] == second[part] for part in ("key", "value", "headers"))
    own = api.get("schemas", topic="orders")["registry"]
    with running_registry() as other:
        found = api.get("schemas", topic="orders")
        assert (found["registry"], found["running"]) == (own, [own, other])
        assert api.get("schemas", topic="orders", registry=other)["registry"] == other
    assert "on this machine" in api.post("send", **record, registry=tmp_path.as_uri())["cause"]


def test_sending_does_not_create_a_topic(api):
    assert "no topic" in api.post("send", topic="deleted", value={"text": "a"}, execute=True)["cause"]


@pytest.mark.parametrize("how", ["route", "command"])
def test_topic_action_equals_its_command(api, tmp_path, how):
    topic, similar = f"by.{how}", f"by-{how}"

    def act(route, **body):
        preview = api.post(route, topic=topic, **body)
        return run(preview, tmp_path) if how == "command" else api.do(route, topic=topic, **body)

    api.create(similar)
    act("create-topic", partitions=1, replicas=1, configs={"cleanup.policy": "compact", "segment.ms": "99999"})
    api.do("send", topic=topic, key={"text": "k"}, value={"text": "v"})
    assert "compacted" in api.post("empty-topic", topic=topic)["cause"]
    act("configure-topic", partitions=2, configs={"cleanup.policy": "compact,delete", "segment.ms": None})
    eventually(lambda: api.topics()[topic] == 2 and "command" in api.post("empty-topic", topic=topic), timeout_s=90)
    assert [one["value"] for one in api.get("configs", topic=topic)["configs"] if one["is_set"]] == ["compact,delete"]
    assert len(api.rows(topic)) == 1
    act("empty-topic")
    assert (api.rows(topic), api.record(topic, 0)) == ([], {"absence": "deleted"})
    act("delete-topic")
    eventually(lambda: topic not in api.topics(), timeout_s=90)
    assert api.topics()[similar] == 1


def test_group_is_reset_only_on_request_and_without_members(api, tmp_path):
    api.create("jobs", values="abcde")
    reset = {"group": "a/b 'c'", "topic": "jobs", "to": "offset", "at": 1}

    def lag():
        return api.get("listing")["groups"][0]["lag"]

    with closing(Consumer({**api.config, "group.id": reset["group"], "enable.auto.commit": False})) as consumer:
        consumer.subscribe(["jobs"])
        eventually(lambda: consumer.poll(0.1) or consumer.assignment(), timeout_s=90)
        consumer.commit(offsets=[TopicPartition("jobs", 0, 4)], asynchronous=False)
        assert api.get("listing")["groups"][0]["members"][0]["partitions"] == ["jobs-0"]
        assert "no members" in api.post("reset-group", **reset, execute=True)["cause"]
    assert (api.post("reset-group", **reset)["moves"], lag()) == ([{"partition": 0, "from": 4, "to": 1}], 1)
    api.do("reset-group", **reset)
    assert lag() == 4
    run(api.post("reset-group", **reset | {"to": "time", "at": 1000}), tmp_path)
    assert lag() == 5

    api.do("send", topic="jobs", value={"text": "arrives after the preview"})
    api.do("reset-group", **reset | {"to": "latest"}, previewed={0: 5})
    assert lag() == 1
    api.do("empty-topic", topic="jobs")
    assert "since the preview" in api.post("reset-group", **reset, previewed={0: 1}, execute=True)["cause"]


def test_change_is_visible_only_once_the_cluster_shows_it(api):
    def is_visible(kind, **change):
        return api.get("outcome", change=json.dumps({"kind": kind, **change}))["is_visible"]

    api.create("changed", **{"retention.ms": "-1"})
    assert is_visible("topic", topic="changed", configs={"retention.ms": "-1", "retention.bytes": None})
    assert not is_visible("topic", topic="changed", configs={"retention.ms": "1"})
    assert not is_visible("topic", topic="changed", partitions=2)

    api.do("send", topic="changed", value={"text": "tea"})
    record = {"topic": "changed", "timestamp": api.record("changed", 0)["timestamp"]}
    assert is_visible("record", **record, checksum=checksum_of(None, b"tea"))
    assert not is_visible("record", **record, checksum=checksum_of(None, b"coffee"))

    group = {"group": "changers", "topic": "changed"}
    assert not is_visible("offsets", **group, offsets={0: 1})
    with closing(Consumer({**api.config, "group.id": "changers"})) as consumer:
        consumer.commit(offsets=[TopicPartition("changed", 0, 1)], asynchronous=False)
    assert [is_visible("offsets", **group, offsets={0: offset}) for offset in (0, 1)] == [False, True]

    assert not is_visible("log-start", topic="changed", partition=0, offset=1)
    api.do("empty-topic", topic="changed")
    assert is_visible("log-start", topic="changed", partition=0, offset=1)

    with ClusterConnection("default") as cluster:
        topic_id = cluster.topic_ids["changed"]
    assert not is_visible("deletion", topic_id=topic_id)
    api.do("delete-topic", topic="changed")
    eventually(lambda: is_visible("deletion", topic_id=topic_id), timeout_s=90)


def test_listing_has_the_partitions_of_a_share_groups_member(api):
    def assignments():
        groups = {group["name"]: group for group in api.get("listing")["groups"]}
        return [member["partitions"] for member in groups.get("sharers", {}).get("members", ())]

    api.create("shared")
    with closing(ShareConsumer({**api.config, "group.id": "sharers"})) as consumer:
        consumer.subscribe(["shared"])
        eventually(lambda: not consumer.poll(0.3) and assignments() == [["shared-0"]], timeout_s=90)


def test_reading_does_not_use_up_a_fault(api):
    api.create("faulted", values="a")
    fault = send_command(
        "default", "break", fault=fault_request("fail", "b1", {"apis": ["Fetch"], "error": "NOT_LEADER_OR_FOLLOWER"})
    )
    try:
        assert len(api.rows("faulted")) == 1
        assert send_command("default", "fault", id=fault["id"])["hits"] == 0
    finally:
        send_command("default", "heal", what="all")
