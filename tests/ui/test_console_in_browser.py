"""The page of a running cluster that has a schema registry and requires a login, in a real browser."""

import json
import os
import re
import subprocess
from contextlib import closing
from functools import partial
from itertools import pairwise

import pytest
import yaml
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf.type_pb2 import Field
from playwright.sync_api import expect
from tests.doubles.reserved_ports import reserved_port
from tests.doubles.waiting import eventually
from tests.ui.exported_site import CHROMIUM
from tests.ui.live_cluster import FENCEPOST, fencepost, running_cluster
from tests.ui.run_page import AXE, click, download, show

from fencepost.lab.supervisor.samples import list_samples

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

_SERIOUS = "async () => (await axe.run()).violations.filter(({ impact }) => ['serious', 'critical'].includes(impact))"

_RECORD_CLOCKS = """
window.clocks = [];
window.EventSource = class extends EventSource {
  constructor(url) {
    super(url);
    this.addEventListener("message", () => session.player.frames.length && clocks.push(session.player.length));
  }
};
"""
_LONG = "shop.payments.authorized.v1"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Yield the config of its clients, and the URL of its page."""
    quick = "--config=broker.session.timeout.ms=4000", "--config=broker.heartbeat.interval.ms=500"
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        topics = f"--topic={_LONG}:4:3", "--topic=refunds:1:3"
        with running_cluster("--ui", "--security=sasl", "--schema-registry", *topics, *quick) as started:
            yield started


@pytest.fixture
def page(page):
    page.set_viewport_size({"width": 1280, "height": 720})
    return page


def create_topic(page, name, min_isr=""):
    click(page, "New topic")
    page.get_by_label("Name").fill(name)
    page.get_by_label("Partitions", exact=True).last.fill("1")
    page.get_by_label("min.insync.replicas").fill(min_isr)
    expect(page.locator("dialog")).to_contain_text(f"min.insync.replicas={min_isr}" if min_isr else name)
    click(page, "Create")
    expect(page.locator("#headline")).to_have_text(name)


def registry_url():
    return json.loads(fencepost("ps", "--json"))["schema_registry"]


def open_removal(page, topic, verb):
    show(page, "Messages")
    page.get_by_label("List of topics").get_by_role("button", name=topic).click()
    expect(page.locator("#headline")).to_have_text(topic)
    click(page, "Configs")
    click(page, f"{verb} the topic…")


@pytest.mark.extended
def test_config_that_is_applied_with_the_first_step_is_saved(page, cluster, tmp_path):
    page.goto(f"{cluster[1]}#view=messages")
    create_topic(page, "invoices", min_isr="2")
    click(page, "Configs")
    page.get_by_label("min.insync.replicas", exact=True).fill("3")
    page.locator("dialog").get_by_label("Partitions", exact=True).fill("2")
    click(page, "Apply")
    expect(page.locator("dialog")).to_be_hidden()
    saved = yaml.safe_load(download(page, "Save as scenario", tmp_path / "saved.yaml").read_text())
    changes = [step["config"]["set"] for step in saved["steps"] if step.get("config", {}).get("topic") == "invoices"]
    assert [saved["cluster"]["topics"]["invoices"]["config"], *changes][-1] == {"min.insync.replicas": "3"}


@pytest.mark.extended
def test_views_follow_a_group_and_the_saved_scenario_repeats_what_was_done(page, cluster, tmp_path):
    dialog, headline, stage = page.locator("dialog"), page.locator("#headline"), page.locator("#stage")
    page.goto(f"{cluster[1]}#topic={_LONG}")
    headings = stage.locator("text", has_text=re.compile(r"v1-\d$"))
    expect(headings).to_have_count(4)
    boxes = sorted((box["x"], box["x"] + box["width"]) for box in (one.bounding_box() for one in headings.all()))
    assert all(left[1] < right[0] for left, right in pairwise(boxes))
    fencepost("sample", "start", "--topic", _LONG, "--rate", "20")
    show(page, "Group")
    expect(stage.locator("text", has_text=re.compile(r"^committed [1-9]"))).to_have_count(4)

    open_removal(page, _LONG, "Empty")
    click(page, "Empty the topic")
    expect(dialog).to_be_hidden()
    fencepost("sample", "start", "--topic", "refunds")
    show(page, "Group")
    expect(headline).to_contain_text("billing reads 1 partition, with a lag")
    expect(page.locator("#detail")).to_contain_text("No member reads")
    fencepost("break", "isolate", "billing", "--for", "100ms")

    open_removal(page, "refunds", "Delete")
    expect(dialog).to_contain_text("The sample clients would create it again")
    expect(dialog.get_by_role("button", name="Delete the topic")).to_be_disabled()
    click(page, "Stop the sample clients")
    expect(dialog.get_by_role("button", name="Delete the topic")).to_be_enabled()
    click(page, "Cancel")

    def reset():
        show(page, "Group")
        click(page, "Reset offsets…")
        dialog.get_by_label("Topic").select_option("refunds")
        expect(dialog).to_contain_text("--topic refunds")
        click(page, "Reset offsets")
        expect(stage).to_contain_text("committed 0")

    reset()
    expect(stage.locator(".events")).to_contain_text("resets group billing to offset 0 of refunds-0")
    newest_event = stage.locator(".events li").first.bounding_box()
    assert newest_event["y"] + newest_event["height"] <= page.locator("footer").bounding_box()["y"]
    fencepost("sample", "start")
    expect(page.locator("#detail")).to_contain_text(re.compile(r"The group fetched \d+ records? again"))
    expect(stage.locator(".cell.refetched").first).to_be_visible()
    fencepost("sample", "stop")
    reset()
    expect(headline).to_contain_text("may be processed twice")
    open_removal(page, "refunds", "Empty")
    click(page, "Empty the topic")
    expect(dialog).to_be_hidden()
    show(page, "Group")
    expect(headline).to_have_text("billing has no members.")
    expect(page.locator("#detail")).to_contain_text("after the committed offsets were deleted")

    show(page, "Messages")
    click(page, "Configs")
    dialog.get_by_label("Partitions", exact=True).fill("3")
    click(page, "Apply")
    expect(dialog).to_be_hidden()
    open_removal(page, "refunds", "Delete")
    click(page, "Delete the topic")
    expect(dialog).to_be_hidden()
    text = download(page, "Save as scenario", tmp_path / "saved.yaml").read_text()
    expect(dialog).to_contain_text("verdict is PASS")
    for comment in re.findall("^# (Left out: .*)", text, re.MULTILINE):
        expect(dialog).to_contain_text(comment.removeprefix("Left out: "))
    saved = yaml.safe_load(text)
    for verb, arguments in (
        ("reset-offsets", {"group": "billing", "topic": "refunds", "partition": 0, "to": "earliest"}),
        ("delete-records", {"partition": "refunds-0"}),
        ("add-partitions", {"topic": "refunds", "total": 3}),
        ("delete-topic", {"topic": "refunds"}),
    ):
        assert arguments in [step.get(verb) for step in saved["steps"]]
    (isolated,) = [step["isolate"] for step in saved["steps"] if "isolate" in step]
    assert (saved["clients"]["billing"]["consume"], saved["clients"][isolated]["consume"]) == (_LONG, "refunds")


@pytest.mark.extended
def test_address_keeps_the_tab_and_a_search_that_follows_deletions(page, cluster):
    config, url = cluster
    rows = page.locator(".messages tbody tr")
    page.goto(f"{url}#view=messages")
    create_topic(page, "__my.own")
    expect(page.get_by_label("List of topics")).to_contain_text("__my.own")
    expect(page.get_by_label("List of topics")).not_to_contain_text("__consumer_offsets")
    click(page, "New topic")
    page.get_by_label("Name").fill("__my_own")
    expect(page.locator("dialog")).to_contain_text("collides with the topic __my.own, because")
    click(page, "Cancel")

    producer = Producer(config)
    for value in ("paid 1", "open 2", "paid 3"):
        producer.produce("__my.own", value)
    assert producer.flush(60) == 0
    page.get_by_role("searchbox").fill("paid")
    click(page, "Follow")
    expect(rows).to_have_count(2)
    fencepost("break", "delete-records", "partition=__my.own-0", "keep=2")
    expect(rows).to_contain_text(["paid 3"])
    expect(rows).to_have_count(1)

    show(page, "Quorum")
    expect(page.locator("#stage")).to_contain_text("term")
    expect(page.get_by_role("button", name="Follow the election")).to_have_count(0)
    page.go_back()
    page.go_back()
    expect(page.get_by_role("searchbox")).to_have_value("paid")

    with page.context.new_page() as reloaded:
        reloaded.add_init_script(_RECORD_CLOCKS)
        present = page.evaluate("session.player.length")
        reloaded.goto(page.url)
        expect(reloaded.locator("#paging")).to_contain_text("Following new matches.")
        expect(reloaded.get_by_role("searchbox")).to_have_value("paid")
        reloaded.wait_for_function("() => clocks.length > 0")
        assert reloaded.evaluate("clocks[0]") >= present


@pytest.mark.extended
def test_sample_consumer_stops_alone_and_a_rejected_config_is_explained(page, cluster):
    fencepost("sample", "start", "--topic", "tips")
    page.goto(f"{cluster[1]}#topic=tips")
    expect(page.get_by_role("button", name="Stop sample clients")).to_be_visible()
    page.get_by_label("Break or repair billing").first.click()
    page.get_by_role("menuitem", name="Stop").click()
    eventually(lambda: [row["state"] for row in list_samples("default")] == ["running", "stopped"])
    fencepost("sample", "stop")

    show(page, "Messages")
    click(page, "Configs")
    page.get_by_label("min.insync.replicas", exact=True).fill("abc")
    click(page, "Apply")
    expect(page.locator("dialog")).to_contain_text("not 'abc'. `fencepost configs")


def test_deleted_group_and_record_leave_the_views(page, cluster):
    config, url = cluster
    rows, selected = page.locator(".messages tbody tr"), page.get_by_label("Selected record")
    groups = page.get_by_label("List of groups")

    def write(*values):
        producer = Producer(config)
        for value in values:
            producer.produce("drafts", value)
        assert producer.flush(60) == 0

    page.goto(f"{url}#view=messages")
    create_topic(page, "drafts")
    write("emptied", "old")
    expect(rows).to_have_count(2)
    fencepost("break", "delete-records", "partition=drafts-0", "keep=1")
    expect(rows).to_have_count(1)
    rows.first.click()
    expect(selected).to_contain_text("old")
    fencepost("break", "delete-topic", "topic=drafts")
    fencepost("break", "create-topic", "topic=drafts", "partitions=1")
    write("new", "newer")
    expect(rows).to_contain_text(["newer", "new"])
    expect(selected).to_have_count(0)
    rows.first.click()
    expect(selected).to_contain_text("newer")
    page.reload()
    expect(selected).to_contain_text("newer")

    with closing(Consumer({**config, "group.id": "reviewers"})) as consumer:
        consumer.commit(offsets=[TopicPartition("drafts", 0, 1)], asynchronous=False)
    page.goto(f"{url}#view=offsets&group=reviewers")
    expect(page.locator("#headline")).to_have_text("reviewers")
    admin = AdminClient(config)
    admin.delete_consumer_groups(["reviewers"])["reviewers"].result(60)
    expect(page.locator("#headline")).not_to_have_text("reviewers")
    page.reload()
    expect(groups).to_be_visible()
    expect(page.locator("body")).not_to_contain_text("reviewers")


def test_records_of_confluents_protobuf_and_json_serializers_are_read_wherever_the_id_is(page, cluster):
    config, url = cluster
    rows, selected = page.locator(".messages tbody tr"), page.get_by_label("Selected record")
    page.goto(f"{url}#view=messages")
    create_topic(page, "parcels")
    producer, context = Producer(config), partial(SerializationContext, field=MessageField.VALUE)
    with SchemaRegistryClient({"url": registry_url()}) as registry:
        for options in ({}, {"schema.id.serializer": header_schema_id_serializer}):
            protobuf = ProtobufSerializer(Field, registry, options)  # the second message type of its file
            of_json = JSONSerializer('{"title": "Parcel", "type": "object"}', registry, conf=options)
            for subject, serialize, value in (("a", protobuf, Field(name="<b>tea</b>")), ("b", of_json, {"kg": 2})):
                headers = []
                producer.produce("parcels", serialize(value, context(subject, headers=headers)), headers=headers)
    assert producer.flush(60) == 0

    expect(rows).to_contain_text(['{"kg": 2}', '"name": "<b>tea</b>"'] * 2)
    of_protobuf = "Protobuf google.protobuf.Field"
    kinds = [f"{kind}, schema {place}" for place in ("named", r"\d") for kind in ("JSON Schema", of_protobuf)]
    for index, kind in enumerate(kinds):
        rows.nth(index).click()
        expect(selected).to_contain_text(re.compile(kind))
    rows.nth(1).click()
    expect(selected).to_contain_text(f"{of_protobuf}, schema named")
    click(page, "Edit and resend")
    click(page, "Send")
    expect(selected).to_contain_text(re.compile(f"parcels-0@4.*<b>tea</b>.*{of_protobuf}, schema named", re.S))


@pytest.mark.skipif(not AXE.exists(), reason="tests/frontend/install installs axe-core")
def test_record_is_found_corrected_and_followed_through_a_failover(page, cluster):
    config, url = cluster
    dialog, selected = page.locator("dialog"), page.get_by_label("Selected record")
    value, rows = page.get_by_label("Value", exact=True), page.locator(".messages tbody tr")
    page.goto(f"{url}#view=messages")
    page.evaluate(AXE.read_text())
    create_topic(page, "orders", min_isr="3")

    click(page, "Send a record")
    click(page, "Insert a template")
    expect(value).to_have_value(re.compile(r'"price": 0,\s+"due": null'))
    value.fill('{"id": 1, "item": "<b>Tee</b>"}')
    expect(dialog).to_contain_text("needs the field price")
    value.fill('{"id": 1, "item": "<b>Tee</b>", "price": 19.9}')
    page.get_by_label("acks").select_option("1")
    expect(dialog).to_contain_text("--request-required-acks 1")
    assert page.evaluate(_SERIOUS) == []
    click(page, "Send")
    expect(selected).to_contain_text("Avro, schema 1")
    show(page, "Partition")
    expect(page.locator(".history")).to_contain_text('{"id": 1, "item": "<b>Tee</b>"')
    show(page, "Records")
    expect(page.locator("#stage title").first).to_contain_text('Offset 0: {"id": 1, "item": "<b>Tee</b>"')
    show(page, "Messages")
    click(page, "Follow")
    producer = Producer({**config, "enable.idempotence": True})
    for content in [b"\xff"] * 50 + [None]:
        producer.produce("orders", content)
    producer.flush(60)
    expect(rows).to_contain_text(["tombstone", "binary, 1 byte ff"])
    click(page, "Follow")
    click(page, "Older")
    expect(rows).to_have_count(2)

    page.get_by_role("searchbox").fill("<B>te")
    expect(page.locator("#paging")).to_contain_text("1 match in all 52 records.")
    click(page, "Edit and resend")
    value.fill(value.input_value().replace("Tee", "Tea"))
    click(page, "Send")
    expect(rows).to_contain_text(['"<b>Tea</b>", "price": 19.90', "<b>Tee</b>"])

    with closing(Consumer({**config, "group.id": "audit"})) as consumer:
        consumer.committed([TopicPartition("orders", 0)], 60)  # unlike a commit, it waits for a new coordinator
        consumer.commit(offsets=[TopicPartition("orders", 0, 53)], asynchronous=False)
    expect(selected).to_contain_text("committed past it")
    click(page, "Move a group to here…")
    expect(dialog).to_contain_text("reads 1 offset again")
    click(page, "Reset offsets")
    expect(selected).to_contain_text("resumes at it")

    selected.locator("tr", has_text="leader").get_by_role("button").click()
    page.get_by_role("menuitem", name="Kill the process dies").click()
    expect(selected.locator("tr", has_text="killed")).to_contain_text("stored when last seen")
    expect(selected.locator("tr", has_text="leader")).to_contain_text("✔ stored")
    assert page.evaluate(_SERIOUS) == []

    click(page, "Edit and resend")
    click(page, "Send")
    expect(dialog).to_contain_text("The record was not stored")
    expect(page.locator(".notices")).not_to_contain_text("It is unknown")
    page.get_by_label("acks").select_option("1")
    click(page, "Send")
    expect(selected).to_contain_text("The leader has stored it, but it is not committed.")
    fencepost("heal")


@pytest.fixture
def start_plain(cluster):
    """Yield a function that starts a second cluster, which has no registry, and returns the config of its clients."""

    def start(*options):
        lifetime = "--until-exit-of", str(os.getpid())
        started = fencepost("up", "-d", "--json", "--name=plain", "-n1", "-c1", *lifetime, *options)
        return {"bootstrap.servers": json.loads(started)["bootstrap"]}

    yield start
    fencepost("down", "--name=plain")


@pytest.fixture
def plain_url(cluster):
    """Yield the page of that cluster, on a server that outlives it."""
    with subprocess.Popen([*FENCEPOST, "ui"], stdout=subprocess.PIPE, text=True) as server:
        try:
            yield f"{server.stdout.readline().strip()}&cluster=plain#view=messages"
        finally:
            server.terminate()


@pytest.mark.extended
def test_second_cluster_is_followed_through_a_restart_and_has_no_schemas(page, start_plain, plain_url):
    port = reserved_port()
    first = start_plain(f"--port={port}", "--topic=orders")
    page.goto(plain_url)
    expect(page.locator("#headline")).to_have_text("orders")
    fencepost("down", "--name=plain")
    expect(page.locator("#headline")).to_contain_text("plain")
    assert start_plain("--port=0") != first

    click(page, "Send a record")
    page.get_by_label("Value", exact=True).fill("as typed")
    click(page, "Send")
    expect(page.get_by_label("Selected record")).to_contain_text("Text, 8 bytes")


@pytest.mark.extended
def test_change_that_timed_out_is_unknown_until_the_cluster_shows_it(page, start_plain, plain_url):
    notices = page.locator(".notices")
    start_plain("--port=0", "--topic=orders")
    page.goto(plain_url)
    fencepost("break", "pause", "c1", "--name=plain")
    click(page, "New topic")
    page.get_by_label("Name").fill("late")
    click(page, "Create")
    expect(notices).to_contain_text("It is unknown whether late was created", timeout=60_000)
    page.reload()
    expect(notices).to_contain_text("It is unknown whether late was created")
    fencepost("heal", "--name=plain")
    expect(notices).to_contain_text("Confirmed: late was created.", timeout=60_000)
    click(page, "Dismiss")
    expect(notices).to_be_empty()


@pytest.mark.extended
def test_reset_names_its_topic_and_leaves_no_trace_of_what_was_deleted(page, tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    dialog = page.locator("dialog")
    with running_cluster("-n", "1", "--ui", "--topic=a:1:1", "--topic=b:1:1") as (config, url):
        page.goto(f"{url}#view=messages")
        click(page, "New topic")
        page.get_by_label("Name").fill("c")
        dialog.get_by_label("Partitions", exact=True).fill("2.5")
        expect(dialog).to_contain_text("Partitions must be a whole number from 1 to 10000.")
        click(page, "Cancel")
        producer = Producer(config)
        for topic in "ab":
            producer.produce(topic, "tea")
        assert producer.flush(60) == 0
        with closing(Consumer({**config, "group.id": "both"})) as consumer:
            consumer.commit(offsets=[TopicPartition(topic, 0, 1) for topic in "ab"], asynchronous=False)
        page.locator(".messages tbody tr").first.click()
        click(page, "Move a group to here…")
        expect(dialog).to_contain_text("Its offsets in b stay as they are.")
        click(page, "Reset offsets")
        notice = page.locator(".notice", has_text="Reset the offsets of both in a-0.").bounding_box()
        assert notice["x"] + notice["width"] < page.get_by_label("Selected record").bounding_box()["x"]

        is_charted = "() => session.player.latest('metrics').some(({ name }) => name.endsWith('of both'))"
        page.wait_for_function(is_charted)
        show(page, "Topic")
        expect(page.locator("#stage")).to_contain_text(re.compile(r"1 record, \d+ bytes"))
        cluster = {"brokers": 1, "controllers": 1, "topics": {"a": {}}}
        (tmp_path / "a.yaml").write_text(yaml.safe_dump({"lab": "v2", "name": "a", "cluster": cluster}))
        fencepost("up", "-d", "--reset", "--adopt", "--from", str(tmp_path / "a.yaml"))
        page.wait_for_function(f"() => !({is_charted})()")
        expect(page.locator("#stage")).to_contain_text("next offset 0")
        expect(page.locator("#stage")).not_to_contain_text(re.compile(r"1 record, \d+ bytes|tea"))
