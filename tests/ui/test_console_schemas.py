"""No record that the page or the sample clients send bypasses or mistakes its topic's schema."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml
from playwright.sync_api import expect
from tests.doubles.waiting import eventually
from tests.ui.exported_site import CHROMIUM
from tests.ui.live_cluster import FENCEPOST, fencepost, running_cluster
from tests.ui.run_page import click

from fencepost.lab.errors import LabError
from fencepost.lab.schemas.schema_tree import SchemaTree
from fencepost.lab.supervisor.samples import list_samples, start_samples, stop_samples
from fencepost.tools.schemas.registry_client import SchemaRegistry
from fencepost.ui.console.connection import ClusterConnection
from fencepost.ui.console.records import RecordContent

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

_SHOP = """syntax = "proto3";
package shop;
message Customer { string id = 1; }
message Order { string id = 1; message Key { string id = 1; } }
"""
_TOPICS = {
    "purchases": {"key-schema": "shop.proto#Key", "value-schema": "shop.proto#Order"},
    "customers": {"value-schema": "shop.proto"},
    "keyed": {"key-schema": "shop.proto#Order"},
    "plain": {},
}


def write_project(folder, topics):
    path = folder / "fencepost.yaml"
    cluster = {"brokers": 1, "controllers": 1, "topics": topics}
    path.write_text(yaml.safe_dump({"lab": "v2", "name": "shop", "cluster": cluster}))
    return str(path)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    (folder / "shop.proto").write_text(_SHOP)
    return folder


@pytest.fixture(scope="module")
def ui_url(folder):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(folder / "home"))
        with running_cluster("-n", "1", "--ui", "--schema-registry") as (_, url):
            fencepost("up", "-d", "--from", write_project(folder, _TOPICS))
            yield url


def first_record(topic):
    with ClusterConnection("default") as cluster:
        return RecordContent(topic=topic, partition=0, offset=0, epoch=0).respond(cluster)


def open_send(page, url, topic):
    page.goto(f"{url}#view=messages")
    page.get_by_label("List of topics").get_by_role("button", name=topic).click()
    expect(page.locator("#headline")).to_have_text(topic)
    click(page, "Send a record")
    page.locator("#record-Value").fill('{"id": "5"}')


def test_sample_clients_use_a_topic_without_a_schema(page, ui_url, folder):
    assert {row["topic"] for row in start_samples("default")} == {"sample-orders"}
    for topic in ("purchases", "keyed"):
        with pytest.raises(LabError, match="has the schema"):
            start_samples("default", topic=topic)
    start_samples("default", topic="plain")
    typed = write_project(folder, {"plain": {"value-schema": "shop.proto"}})
    applied = subprocess.run([*FENCEPOST, "up", "-d", "--from", typed], capture_output=True, text=True, check=False)
    assert "plain JSON to plain" in " ".join(applied.stderr.split())
    stop_samples("default")

    page.goto(f"{ui_url}#topic=purchases")
    click(page, "+ Sample clients")
    expect(page.get_by_role("button", name="Stop sample clients")).to_be_visible()
    assert {row["topic"] for row in list_samples("default")} == {"sample-orders"}
    page.wait_for_function("() => session.focus() === 'sample-orders'")
    fencepost("sample", "stop")


def test_sample_clients_leave_a_topic_that_gets_a_schema(ui_url):
    start_samples("default", topic="late")
    registry = json.loads(fencepost("ps", "--json"))["schema_registry"]
    SchemaRegistry(registry).register("late-value", "PROTOBUF", SchemaTree(_SHOP))
    eventually(lambda: {row["topic"] for row in list_samples("default")} == {"sample-orders"})
    stop_samples("default")


@pytest.mark.parametrize(
    ("topic", "messages"),
    [
        ("purchases", {"key": "shop.Order.Key", "value": "shop.Order"}),
        ("customers", {"key": None, "value": "shop.Customer"}),
    ],
)
def test_record_has_the_message_types_of_its_topic(page, ui_url, topic, messages):
    open_send(page, ui_url, topic)
    page.locator("#record-Key").fill('{"id": "k"}')
    click(page, "Send")
    expect(page.get_by_label("Selected record")).to_contain_text(messages["value"])
    with ThreadPoolExecutor(1) as thread:  # Playwright runs an event loop in this one
        stored = thread.submit(first_record, topic).result()
    assert {part: stored[part].get("message") for part in messages} == messages


def test_message_type_that_no_file_states_must_be_chosen(page, ui_url):
    registry = json.loads(fencepost("ps", "--json"))["schema_registry"]
    SchemaRegistry(registry).register("plain-value", "PROTOBUF", SchemaTree(_SHOP))
    open_send(page, ui_url, "plain")
    click(page, "Send")
    expect(page.locator("dialog")).to_contain_text("several message types")
    page.get_by_label("Value message type").select_option("shop.Order")
    click(page, "Send")
    expect(page.get_by_label("Selected record")).to_contain_text("shop.Order")


def test_mistyped_registry_is_not_used(page, ui_url):
    open_send(page, ui_url, "customers")
    click(page, "Send")
    click(page, "customers-value v1")
    page.get_by_label("Schema registry").fill("localhost")
    click(page, "Use")
    expect(page.locator("dialog")).to_contain_text("Write http://localhost:PORT")
    expect(page.locator(".messages tbody tr").first).to_contain_text('"id": "5"')
