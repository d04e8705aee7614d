"""`fencepost trace` on scenarios, saved runs and a running cluster."""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml
from confluent_kafka import Producer
from tests.analysis.sequence.runs import LOSS, assert_replicated_before_response
from tests.cli.command_line import COMMAND, Shell, run_in_home
from tests.cli.in_process import run_in_process
from tests.doubles.waiting import eventually
from tests.tidy.generate_diagrams import DOCS, PAGES, with_diagrams
from tests.ui.live_cluster import fencepost, running_cluster

from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.exports import mermaid_lines, row_json, view_json
from fencepost.analysis.sequence.query import Query
from fencepost.analysis.sequence.terminal import diagram_lines
from fencepost.lab.supervisor.capture_reader import CaptureReader
from fencepost.protocol.capture.message import structs_in

pytestmark = [pytest.mark.live, pytest.mark.thorough]


def messages_in(output):
    return [row for row in map(json.loads, output.splitlines()) if "api" in row]


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    home = tmp_path_factory.mktemp("trace")
    (home / "loss.yaml").write_text(LOSS)
    result = run_in_home(home, "run", home / "loss.yaml", "--seed", "4", "--report", home / "run")
    return home, home / "run", result.stdout


def test_result_prints_the_command_for_its_lost_record_and_the_saved_run_agrees(saved):
    home, folder, result = saved
    (line,) = (line for line in result.splitlines() if line.startswith("  trace:"))
    of_scenario = run_in_home(home, *shlex.split(line)[2:], "--json")
    of_folder = Shell(home).run("trace", str(folder), "--json")
    assert messages_in(of_scenario.stdout)[0]["fields"]["acks"] == 1
    assert (of_folder.stdout, of_folder.stderr) == (of_scenario.stdout, "")
    assert '"api": "Produce"' in (folder / "report.html").read_text()


@pytest.mark.parametrize("reason", ["another trace hash", "starts programs"])
def test_saved_run_that_cannot_be_repeated_shows_names_and_starts_nothing(saved, tmp_path, reason):
    home, original, _ = saved
    folder = shutil.copytree(original, tmp_path / "run")
    document = yaml.safe_load((folder / "scenario.yaml").read_text())
    document["clients"]["p1"]["rate"] = "5/s"
    if reason == "starts programs":
        document["clients"]["mine"] = {"run": ["touch", str(tmp_path / "started")]}
    (folder / "scenario.yaml").write_text(yaml.safe_dump(document))
    traced = run_in_home(home, "trace", str(folder), "--json")
    assert reason in traced.stderr
    assert {(one["api"], one["fields"]) for one in messages_in(traced.stdout)} == {("Produce", None), ("Fetch", None)}
    assert not (tmp_path / "started").exists()


@pytest.fixture(scope="module")
def client_config(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        with running_cluster("--security", "sasl", "-c", "3") as (config, _):
            fencepost("topic", "create", "orders", "--partitions", "1")
            yield config


@contextmanager
def tracing(*options):
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([*COMMAND, "trace", "--json", *options], text=True, **pipes) as process:
        try:
            assert "Capturing" in process.stderr.readline()
            yield process
        finally:
            process.send_signal(signal.SIGTERM)


def write(config):
    producer = Producer({**config, "acks": "all"})
    producer.produce("orders", "paid", headers={"authorization": "planted-header"})
    assert producer.flush(60) == 0


def test_real_processes_show_the_simulators_messages_for_a_record(client_config):
    write(client_config)
    earlier = run_in_process("trace", "--record", "orders-0@0", "--to", "30s")
    assert earlier.returncode == 2 and "The next record will be orders-0@1" in earlier.stderr
    with tracing("--record", "orders-0@1") as process:
        write(client_config)
        output, _ = process.communicate(timeout=60)
    assert_replicated_before_response(messages_in(output))


def test_messages_of_a_running_cluster_are_printed_as_they_arrive(client_config):
    with tracing("--api", "AppendEntries") as process:
        messages = (message for line in process.stdout for message in messages_in(line))
        assert next(messages)["api"] == "AppendEntries"


def test_no_output_has_a_planted_secret(client_config):
    reader = CaptureReader("default")

    def has_arrived(name):
        reader.poll()
        updates = reader.recent().messages.between(0, float("inf"), ("FollowMetadata",))
        return any(name in struct for update in updates for struct in structs_in(update.fields))

    (admin,) = Path(os.environ["FENCEPOST_HOME"]).rglob("admin.properties")
    alter = "configs", "--command-config", str(admin), "--alter", "--add-config"
    with tracing("--api", "TimeoutNow"):  # keeps the capture going during slow commands
        fencepost(*alter, "SCRAM-SHA-256=[password=planted-scram]", "--entity-type", "users", "--entity-name", "eve")
        write(client_config)
        fencepost(*alter, "plugin.password=planted-config", "--entity-type", "brokers", "--entity-name", "1")
        eventually(lambda: has_arrived("user_scram_credential") and has_arrived("config"), timeout_s=90)
    conversation = reader.recent()
    diagram = draw(conversation, Query("all"))
    rows = [row_json(row, conversation) for row in diagram.all_rows()]
    assert {"SaslAuthenticate", "AlterUserScramCredentials", "AppendEntries"} <= {row.get("api") for row in rows}
    outputs = json.dumps([rows, view_json(conversation, "all"), *diagram_lines(diagram), *mermaid_lines(diagram)])
    assert "planted" not in outputs
    assert client_config["sasl.password"] not in outputs


def test_live_message_names_the_fault_that_holds_it(client_config):
    with tracing("--api", "BrokerHeartbeat", "--node", "b1", "--to", "60s") as process:
        fault = json.loads(fencepost("break", "hold", "b1 -> controllers", "--json"))
        held = next(row for row in map(json.loads, process.stdout) if row.get("outcome") == "held")
        fencepost("heal", "all")
    assert (held["source"], held["fault"]) == ("b1", fault["id"])


@pytest.mark.parametrize("name", PAGES)
def test_diagrams_in_the_manual_are_current(name):
    def rows(page):
        """Return the lines without their times and order, which any change to the network's jitter affects."""
        return sorted(re.sub(r"^ +[0-9]+\.[0-9]{4} ", "", line) for line in page.splitlines())

    page = (DOCS / name).read_text()
    assert "▶" in page
    assert rows(page) == rows(with_diagrams(page)), "run `make generate`"
