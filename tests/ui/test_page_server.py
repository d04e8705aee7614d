"""The web UI's server: streaming runs as steps, what-if runs, and access control."""

from __future__ import annotations

import asyncio
import json
import re
import shutil
import subprocess
from base64 import b64encode
from hashlib import sha256
from pathlib import Path
from time import mktime
from typing import Any
from urllib.parse import urlencode

import pytest
from starlette.testclient import TestClient
from tests.ui.page_client import PORT, TOKEN, steps_of, watched
from tests.ui.page_client import client as client  # noqa: PLC0414 - for pytest

from fencepost import __version__
from fencepost.course.answers import editable_parts
from fencepost.course.exercises import solved
from fencepost.lab.errors import COULD_NOT_START
from fencepost.scenario import RunFolder, make_plan, read_document, run_in_simulation
from fencepost.scenario.library import known_scenarios
from fencepost.ui.live.clock import time_of_day
from fencepost.ui.live.recordings import Recording
from fencepost.ui.runs.plans import document_of
from fencepost.ui.runs.sources import Source
from fencepost.ui.web import cluster_start

SHORT = """
lab: v1
name: short
duration: 4s
cluster: {brokers: 3, controllers: 1, profile: fast, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {"p<b>1": {produce: orders, rate: 20/s}, r1: {consume: orders}}
steps: [{id: crash, at: 1s, kill: leader(orders-0), for: 1s}]
expect: [{id: durable, finally: no-lost-acks}]
"""


@pytest.fixture(scope="module")
def scenario(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("scenarios") / "short.yaml"
    path.write_text(SHORT)
    return path


@pytest.mark.thorough
def test_what_if_run_matches_original_until_the_added_step(client: TestClient, scenario: Path) -> None:
    first = watched(client, scenario=str(scenario), seed="3")
    other = watched(client, scenario=str(scenario), seed="3", then="{at: 2.5s, pause: b1}")
    assert first[-1]["end"]["verdict"] == other[-1]["end"]["verdict"] == "as-expected"
    one, two = steps_of(first), steps_of(other)
    faults_us = next(step["t"] for step in one if ["phase", "faults", ""] in step.get("marks", ()))
    parted = next(index for index, pair in enumerate(zip(one, two, strict=False)) if pair[0] != pair[1])
    assert 0 <= one[parted]["t"] - faults_us - 2_500_000 < 5_000, (
        "the added step should fire at its time in the fault phase"
    )
    assert "b1 is paused" in two[parted]["text"]


@pytest.mark.thorough
def test_saved_run_streams_same_changes_as_original(client: TestClient, scenario: Path, tmp_path: Path) -> None:
    plan = make_plan(read_document(scenario.read_text()))
    kept = RunFolder(tmp_path / "run", has_variants=False)
    kept.add(plan, run_in_simulation(plan, 3, ""))
    ran, replayed = watched(client, scenario=str(scenario), seed="3"), watched(client, run=str(tmp_path / "run"))
    changes = [[step["changes"] for step in steps_of(messages) if "changes" in step] for messages in (ran, replayed)]
    assert changes[0] == changes[1]


@pytest.mark.thorough
def test_stream_resumes_after_last_event_id(client: TestClient, scenario: Path) -> None:
    whole = watched(client, scenario=str(scenario), seed="3")
    headers = {"Last-Event-ID": "1", "X-Fencepost-Token": TOKEN}
    rest = client.get("/api/watch", params={"scenario": str(scenario), "seed": "3"}, headers=headers).text
    assert rest.startswith("id: 2\n")
    assert rest.count("data: ") == len(whole) - 2


@pytest.mark.thorough
def test_steps_added_on_page_are_saved_as_valid_scenario(client: TestClient, scenario: Path) -> None:
    source = {"token": TOKEN, "scenario": str(scenario), "seed": "3", "then": "{at: 2.5s, pause: b1}"}
    saved = client.get("/api/scenario", params=source)
    plan = make_plan(read_document(saved.text))
    assert plan.scenario.seed == 3
    assert [step.verb for step in plan.steps] == ["kill", "pause"]


@pytest.mark.parametrize(
    ("path", "headers"),
    [
        ("/", {"Host": "fencepost.example"}),
        ("/static/main.js", {"Host": "fencepost.example"}),
        ("/api/library", {}),
        ("/api/library", {"X-Fencepost-Token": "another"}),
        ("/api/library", {"X-Fencepost-Token": TOKEN, "Origin": "http://page.example"}),
        ("/api/library", {"X-Fencepost-Token": TOKEN, "Origin": "null"}),
        ("/api/library", {"X-Fencepost-Token": TOKEN, "Host": f"fencepost.example:{PORT}"}),
    ],
)
def test_request_with_wrong_host_origin_or_token_is_rejected(
    client: TestClient, path: str, headers: dict[str, str]
) -> None:
    assert client.get(path, headers=headers).status_code == 403


def test_page_cannot_get_an_earlier_releases_files_from_the_browsers_cache(client: TestClient) -> None:
    paths = re.findall(r'(?:src|href)="(static/[^"]+)"', client.get("/").text)
    assert {path.rpartition("/")[0] for path in paths} == {f"static/{__version__}"}
    assert client.get(f"/{paths[-1]}").status_code == 200


def test_content_security_policy_allows_only_own_scripts(client: TestClient) -> None:
    page = client.get("/")
    assert "default-src 'self'" in page.headers["content-security-policy"]
    (inline,) = re.findall(r"<script>(.*?)</script>", page.text, re.DOTALL)
    digest = b64encode(sha256(inline.encode()).digest()).decode()
    assert f"script-src 'self' 'sha256-{digest}';" in page.headers["content-security-policy"]
    assert page.headers["referrer-policy"] == "no-referrer"


@pytest.mark.thorough
def test_invalid_request_reports_its_cause(client: TestClient, tmp_path: Path) -> None:
    assert "names nothing" in client.get("/api/watch", headers={"X-Fencepost-Token": TOKEN}).json()["cause"]
    assert "holds no run" in watched(client, run=str(tmp_path))[-1]["error"]["cause"]
    assert "no scenario is called" in watched(client, scenario="leader-crsh")[-1]["error"]["cause"]
    order = client.post("/api/clusters/none/break", headers={"X-Fencepost-Token": TOKEN}, json={"verb": "kil"})
    assert order.status_code == 400
    assert "There is no fault 'kil'" in order.json()["cause"]


@pytest.mark.thorough
def test_saved_scenario_expects_the_observed_verdicts(client: TestClient, tmp_path: Path) -> None:
    (tmp_path / "s.yaml").write_text(SHORT.replace("no-lost-acks", "no-lost-acks, verdict: violated"))
    saved = client.get("/api/scenario", params={"token": TOKEN, "scenario": str(tmp_path / "s.yaml")}).text
    assert saved.startswith("# durable: ")
    plan = make_plan(read_document(saved))
    assert run_in_simulation(plan, plan.scenario.seed, "").result.verdict == "as-expected"


@pytest.mark.thorough
@pytest.mark.parametrize("route", ["scenario", "html"])
def test_programs_are_never_started(client: TestClient, scenario: Path, tmp_path: Path, route: str) -> None:
    change = f"clients/app={{run: [touch, {tmp_path / 'ran'}]}}"
    source = {"scenario": str(scenario), "set": change}
    if route == "html":
        body = {"name": "", "text": "", "queries": [urlencode(source)]}
        response = client.post("/api/html", params={"token": TOKEN}, json=body)
    else:
        response = client.get("/api/scenario", params={"token": TOKEN, **source})
    assert response.status_code == 400
    assert "never start programs" in response.json()["cause"]
    assert not (tmp_path / "ran").exists()


def test_late_browser_gets_head_and_state_of_long_live_recording() -> None:
    async def follow() -> list[dict[str, Any]]:
        recording = Recording(bytes_max=500)
        recording.add({"head": {"target": "live"}})
        for time in range(100):
            recording.add(
                {
                    "steps": [
                        {
                            "t": time,
                            "changes": {"count": time},
                            "records": [["orders-0", time, time + 1, 0, "", "batch", {}]],
                        }
                    ]
                }
            )
        recording.add({"end": {}})
        return [json.loads(text) async for _, text in recording.follow()]

    summary, *rest = asyncio.run(follow())
    assert summary["head"] == {"target": "live"}
    assert [row[1] for row in summary["records"]] == list(range(summary["state"]["count"] + 1))
    assert [frame["t"] for frame in steps_of(rest)] == list(range(summary["state"]["count"] + 1, 100))


@pytest.mark.thorough
@pytest.mark.parametrize("release", ["ecc2cb5", "fdc97b9"])
def test_a_run_saved_by_an_earlier_release_opens(client: TestClient, tmp_path: Path, release: str) -> None:
    shutil.unpack_archive(Path(__file__).parent / "released" / f"run-{release}.zip", tmp_path)
    messages = watched(client, run=str(tmp_path / "run"))
    state = {key: value for frame in steps_of(messages) for key, value in frame.get("changes", {}).items()}
    assert state["client/p1/acked"] == messages[-1]["end"]["acked"] > 0
    assert state["health"] == {"healthy": 1}
    assert "metric/MessagesInPerSec" not in state, "these traces have no requests, so the metric would read zero"


@pytest.mark.thorough
def test_every_exercise_solution_can_be_entered_in_its_editors() -> None:
    for name in [known.name for known in known_scenarios() if known.is_exercise]:
        document = document_of(Source(scenario=name))
        exercise = make_plan(document).scenario.lesson.exercise
        solution = solved(document, exercise)
        answer = json.dumps(editable_parts(solution, exercise.yours))
        assert make_plan(document_of(Source(scenario=name, answer=answer))).scenario == make_plan(solution).scenario


@pytest.mark.thorough
def test_edited_scenario_runs_again(client, tmp_path):
    path = tmp_path / "edited.yaml"
    names = []
    for name in ("before", "edited"):
        path.write_text(f"{{lab: v1, name: {name}, duration: 1s, cluster: {{brokers: 1, controllers: 1}}}}")
        names.append(watched(client, scenario=str(path))[0]["head"]["name"])
    assert names == ["before", "edited"]


@pytest.mark.parametrize("has_settings", [False, True])
def test_home_page_starts_only_a_new_cluster_on_another_port(client, tmp_path, monkeypatch, has_settings):
    def up_with_busy_port(command, **_options):
        exit_code = 0 if "--port" in command else COULD_NOT_START
        return subprocess.CompletedProcess(command, exit_code, "", "fencepost: The port is in use.\n")

    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    monkeypatch.setattr(subprocess, "run", up_with_busy_port)
    if has_settings:
        cluster_start.own_data_directory("default").mkdir(parents=True)
    response = client.post("/api/clusters", params={"token": TOKEN}).json()
    if has_settings:
        assert response["cause"] == "The cluster did not start. The port is in use."
    else:
        assert response == {"name": "default"}


def test_event_of_a_live_cluster_is_dated_in_local_time():
    assert time_of_day(mktime((2027, 1, 8, 12, 0, 0, 0, 0, -1)), 61_000_000) == "12:01:01"
