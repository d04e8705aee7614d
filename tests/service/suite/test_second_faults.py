"""The schedules with a second fault fail a service whose error path loses records, and pass its careful twin."""

import json
import subprocess
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

pytestmark = [pytest.mark.live, pytest.mark.thorough]

PARKER = Path(__file__).with_name("services") / "parker.py"


@pytest.fixture
def store(tmp_path):
    """The address of a data store, which appends the body of each request to the file `rows`."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            rows.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
            self.send_response_only(204)
            self.end_headers()

    with (tmp_path / "rows").open("ab", buffering=0) as rows, ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.parametrize("is_broken", [False, True], ids=["careful", "broken"])
@pytest.mark.parametrize(
    ("schedule", "kind", "topics", "mistake", "cause"),
    [
        ("api-and-writes", "sink", "retry", "unchecked", "delivery-error"),
        ("api-and-writes", "store", "dead", "unchecked", "delivery-error"),
        ("sigkill-api-failing", "sink", "dead", "in-memory", "commit-before-write"),
        ("sigkill-api-failing", "store", "retry", "in-memory", "commit-before-write"),
        ("api-and-writes-dead", "sink", "retry,dead", "unchecked", "delivery-error"),
        ("write-errors-dead", "invalid-input", "dead", "unchecked", "delivery-error"),
    ],
)
@pytest.mark.extended_except("api-and-writes-sink-retry-unchecked-delivery-error-broken")
def test_only_the_broken_error_path_fails(tmp_path, store, *, schedule, kind, topics, mistake, cause, is_broken):
    settings = {
        "sink": {"sink": "api"},
        "store": {"dependency": {"api": store}, "results": "cat rows"},
        "invalid-input": {"sink": "api", "template": ['{"id": {id}}', '{"id": {id}, "invalid": true}']},
    }[kind]
    result = run_parker(tmp_path, schedule, settings, topics, *([mistake] if is_broken else []))
    # After a denied write, librdkafka fails further ones by itself. No broker sees those, so they may have no cause.
    causes = {finding["cause"]["code"] for finding in result["findings"] if finding["severity"] == "fail"} - {"unknown"}
    assert (result["status"], causes) == (("fail", {cause}) if is_broken else ("pass", set())), result["summary"]


@pytest.mark.parametrize(("schedule", "topics"), [("api-and-writes", "dead"), ("api-and-writes-dead", "retry,dead")])
@pytest.mark.extended
def test_restart_does_not_hide_an_input_that_is_skipped_after_a_pause(tmp_path, schedule, topics):
    result = run_parker(tmp_path, schedule, {"sink": "api"}, topics, "skips")
    assert result["status"] == "fail", result["summary"]
    assert "lost" in result["summary"]


@pytest.mark.parametrize(("mistakes", "status", "reason"), [([], "skip", "acks=all"), (["acks=0"], "fail", "lost")])
@pytest.mark.extended
def test_retries_must_survive_the_loss_of_their_leader(tmp_path, store, mistakes, status, reason):
    settings = {"dependency": {"api": store}, "results": "cat rows"}
    result = run_parker(tmp_path, "api-and-leader-loss-retry", settings, "retry", *mistakes)
    assert (result["status"], reason in result["summary"]) == (status, True), result["summary"]
    assert ("acks" in {finding["cause"]["code"] for finding in result["findings"]}) == bool(mistakes)


@pytest.mark.extended
def test_healthy_group_does_not_hide_an_input_that_another_group_skips(tmp_path):
    settings = {"output": ["invoices", "audit"]}
    result = run_service(tmp_path, "write-errors-invoices", settings, PARKER.with_name("two_groups.py"))
    assert result["status"] == "fail", result["summary"]
    assert "lost" in result["summary"]


# The second stall timeout outlasts the test's own timeout, so the restart must not wait for it.
@pytest.mark.parametrize(("hang", "stall_timeout"), [("in-group", "15s"), ("closed", "20m")])
@pytest.mark.extended
def test_service_that_stays_stopped_after_a_denied_write_is_restarted_and_passes(tmp_path, hang, stall_timeout):
    settings = {"sink": "api", "stall-timeout": stall_timeout, "env": {"HANG": hang}}
    result = run_parker(tmp_path, "api-and-writes", settings, "dead")
    assert (result["status"], result["findings"]) == ("pass", []), result["summary"]
    waits = " ".join(result.get("expired_waits", ()))
    assert ("--outage" in waits, "--stall-timeout" in waits) == (hang == "in-group",) * 2


@pytest.mark.extended
def test_service_that_is_stopped_by_a_write_before_it_calls_its_sink_passes(tmp_path):
    settings = {"sink": "api", "output": "audit", "env": {"AUDIT": "audit"}}
    result = run_parker(tmp_path, "api-and-writes", settings, "dead")
    assert result["status"] == "pass", result["summary"]


def run_parker(tmp_path, schedule, settings, topics, *mistakes):
    settings = settings | {"via" if topic == "retry" else "dead-letter": topic for topic in topics.split(",")}
    return run_service(tmp_path, schedule, settings, PARKER, "http://{api}", topics, *mistakes)


def run_service(tmp_path, schedule, settings, *arguments):
    settings = settings | {"input": "orders", "only": schedule}
    (tmp_path / "fencepost-test.yaml").write_text(json.dumps(settings))
    command = [sys.executable, "-m", "fencepost", "test", "--json", "--", sys.executable, *arguments]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    baseline, result = json.loads(done.stdout)["schedules"]
    assert baseline["status"] == "pass", done.stderr
    return result
