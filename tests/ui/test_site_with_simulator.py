"""`fencepost export --playground`, in Chromium from a plain file server. The first run downloads Pyodide."""

from __future__ import annotations

import json
import marshal
import subprocess
import sys
import zipfile
from urllib.parse import urlencode

import pytest
from playwright.sync_api import expect
from tests.ui.experiment_page import Experimenter
from tests.ui.experiment_samples import csv_of_command
from tests.ui.exported_site import CHROMIUM, TIMEOUT_MS, browser_page, run_job, served
from tests.ui.small_failures import SMALL_FAILURES

from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.library import known_scenario
from fencepost.ui.browser.loader import BUNDLE
from fencepost.ui.runs.sources import pack_text

pytestmark = [
    pytest.mark.live,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
    pytest.mark.thorough,
]

EXERCISE = """
lab: v2
name: task
duration: 3s
cluster: {brokers: 3, controllers: 1, profile: fast, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders, rate: 20/s, acks: 1}}
steps:
  - {id: lag, at: 1s, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 300ms, for: 1s}
  - {id: crash, at: 1900ms, kill: leader(orders-0), for: 3s}
expect: [{id: durable, finally: no-lost-acks}]
lesson:
  teaches: The secret is acks=all.  # a secret comment
  exercise: {task: Lose nothing., yours: [clients/p1/acks], runs: 2, solution: {clients: {p1: {acks: all}}}}
"""
# Everything that has a different implementation in the browser.
FALLBACKS = """
lab: v2
name: fallbacks
duration: 1s
cluster:
  {brokers: 1, controllers: 1, profile: fast, security: sasl, topics: {orders: {partitions: 2, replication-factor: 1}}}
clients:
  avro: {produce: orders, rate: 5/s, format: avro, config: {compression.type: zstd}}
  protobuf: {produce: orders, rate: 5/s, format: protobuf, config: {compression.type: lz4}}
  gzip: {produce: orders, rate: 5/s, config: {compression.type: gzip}}
  snappy: {produce: orders, rate: 5/s, config: {compression.type: snappy}}
  aiokafka: {produce: orders, rate: 5/s, library: aiokafka}
  reader: {consume: orders, group: readers}
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("export")
    files = {"task.yaml": EXERCISE, "fallbacks.yaml": FALLBACKS}
    for name, text in files.items():
        (folder / name).write_text(text)
    options = ["--playground", "--only", "each-order-once", "--notes", "notes.html", "--solutions"]
    command = [sys.executable, "-m", "fencepost", "export", "course", *files, *options]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return folder / "course"


@pytest.fixture(scope="module")
def url(site):
    with served(site) as address:
        yield address


@pytest.fixture(scope="module")
def page(url):
    """One page for all tests, because each page loads the simulator. It may request nothing but the site."""
    with browser_page() as page:
        problems = []
        page.on("pageerror", problems.append)
        page.on("request", lambda request: "://" in request.url and url not in request.url and problems.append(request))
        page.goto(url)
        yield page
        assert not problems


def open_run(page, **source):
    script = "async (source) => (await import('app/url.js')).navigate(source)"
    page.evaluate(script, source)
    page.wait_for_function("session.player.isComplete")


@pytest.mark.extended
def test_experiment_has_the_figures_of_its_command(page, tmp_path):
    user = Experimenter(page)
    page.evaluate("async () => (await import('app/url.js')).navigate({})")
    page.get_by_role("link", name="New experiment").click()
    user.enter("Run: duration", "4s")
    user.add_fault("the leader", "Stop")
    user.enter("Producer shop: acks, another value", "1")
    user.press("Edit as YAML")
    editor = page.get_by_label("Scenario", exact=True)
    editor.fill(editor.input_value().replace("50/s", "30/s"))
    user.run_sweep()
    assert "30/s" in user.download("scenario", tmp_path)
    assert user.download("CSV", tmp_path) == csv_of_command(user.command, tmp_path)


@pytest.mark.extended
def test_standard_failures_fill_their_table_in_the_browser(page):
    script = "async (source) => (await import('app/url.js')).navigate(source)"
    page.evaluate(script, {"text": pack_text(SMALL_FAILURES), "seeds": "1"})
    expect(page.locator("#results tbody td:last-child")).to_have_text(["PASS", "FAIL: reads"])
    expect(page.locator("#selected-run #account")).to_contain_text("session.timeout.ms=14000")
    expect(page.get_by_role("button", name="Find settings")).to_be_visible()


def test_archive_has_no_solutions(site):
    with zipfile.ZipFile(next(site.glob("engine/app-*.zip"))) as archive:
        exercises = [name for name in archive.namelist() if "/scenarios/exercises/" in name and name.endswith(".yaml")]
        assert len(exercises) == 1
        for name in (*exercises, "own/task"):
            text = archive.read(name).decode()
            assert not {"solution", "wrong"} & read_document(text)["lesson"]["exercise"].keys()
            assert "secret" not in text


def test_archive_has_bytecode_and_no_module_of_the_server(site):
    with zipfile.ZipFile(next(site.glob("engine/app-*.zip"))) as archive:
        names, modules = archive.namelist(), marshal.loads(archive.read(BUNDLE))
    assert {"fencepost.ui.workers.worker", "fencepost.course.assignments.grading", "pydantic.main"} <= modules.keys()
    assert "fencepost.ui.web.server" not in modules
    assert not {"fencepost/ui/workers/worker.py", "fencepost/ui/web/server.py"} & set(names)


@pytest.mark.extended
def test_recorded_run_plays_while_the_simulator_loads_and_after_it_fails(page, url):
    with page.context.new_page() as other:
        held = []
        other.route("**/engine/worker-*.js", lambda route: held.append(route))  # noqa: PLW0108 - needs a function
        other.goto(f"{url}?scenario=task")
        other.wait_for_function("globalThis.session?.player.end")
        expect(other.locator("#engine progress")).to_be_visible()
        held[0].fulfill(status=404)
        expect(other.get_by_role("region", name="Experiment")).to_contain_text("Recorded runs still play")
        expect(other.get_by_role("button", name="Watch from just before")).to_be_visible()


@pytest.mark.extended_except("fallbacks")
@pytest.mark.parametrize("name", ["fallbacks", "demo", "each-order-once"])
def test_seed_gives_the_same_trace_hash_as_on_cpython(page, name):
    text = FALLBACKS if name == "fallbacks" else known_scenario(name).path.read_text()
    native = run_in_simulation(make_plan(read_document(text)), 7, "").result
    message = run_job(page, "run", {"query": f"scenario={name}&seed=7"})
    assert "end" in message, message
    assert (message["end"]["trace_hash"], message["end"]["acked"]) == (native.trace_hash, native.acked)
    assert native.acked > 0


@pytest.mark.extended
def test_what_if_is_simulated_and_saved_as_a_scenario(page):
    open_run(page, scenario="fallbacks")
    expect(page.locator("#checks")).to_contain_text("✔ invariants")
    page.locator("#watch").click()
    page.locator("#break").click()
    page.get_by_role("menuitem").first.click()
    page.wait_for_function("session.other?.isComplete")
    assert page.evaluate("session.other.error") is None
    assert page.evaluate("session.other.end.trace_hash !== session.player.end.trace_hash")
    with page.expect_download() as saved:
        page.get_by_role("button", name="Save as scenario").click()
    assert [step.id for step in make_plan(read_document(saved.value.path().read_text())).steps] == ["what-if-1"]
    page.get_by_role("button", name="Result", exact=True).click()
    expect(page.locator("#results")).to_contain_text("Records lost", timeout=TIMEOUT_MS)


@pytest.mark.extended
def test_exercise_is_graded_and_reopens_with_its_verdict(page):
    open_run(page, scenario="task", predict="1")
    for answer, feedback in (("1", "Not solved yet"), ("all", "Solved (2 runs)")):
        page.locator("#answer textarea").fill(answer)
        page.get_by_role("button", name="Check answer").click()
        expect(page.locator("#grade")).to_contain_text(feedback, timeout=TIMEOUT_MS)
        page.wait_for_function("session.player.isComplete")
    open_run(page, scenario="task", predict="1")
    expect(page.locator("#grade")).to_contain_text("Solved (2 runs)", timeout=TIMEOUT_MS)
    expect(page.locator("#stage")).to_contain_text("acks=all", timeout=TIMEOUT_MS)


def test_invalid_link_is_reported_and_the_simulator_keeps_working(page):
    assert "no scenario is called" in run_job(page, "run", {"query": "scenario=missing"})["error"]["cause"]
    query = urlencode({"scenario": "task", "answer": json.dumps({"clients/p1/acks": "all"}), "grade": 1})
    assert run_job(page, "grade", {"query": query})["end"]["solved"]


@pytest.mark.extended
def test_job_without_progress_times_out_and_its_worker_is_ended(page):
    page.evaluate("""() => {
      const terminate = Worker.prototype.terminate;
      Worker.prototype.terminate = function () { window.isTerminated = true; terminate.call(this); };
    }""")
    query = urlencode({"scenario": "fallbacks", "set": "duration=1h"})
    assert run_job(page, "run", {"query": query}, timeout_ms=1)["error"]["isTimeout"]
    page.wait_for_function("window.isTerminated")


@pytest.mark.extended
def test_playground_decodes_messages_in_the_browser(page, url):
    page.goto(f"{url}?playground=new#t=2&view=sequence")
    page.get_by_role("button", name="Fetch offset").first.click(timeout=240_000)
    expect(page.locator(".sequence-message")).to_contain_text("fetch_offset")
