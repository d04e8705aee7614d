"""Jobs and sessions: the messages of a worker, and the routes that relay them."""

from __future__ import annotations

import asyncio
import json
import os

import psutil
import pytest
from starlette.testclient import TestClient

from fencepost.lab.errors import LabError
from fencepost.ui.runs.sources import Source, parse_source
from fencepost.ui.web.server import make_app
from fencepost.ui.workers import jobs, worker
from fencepost.ui.workers.job_table import JOBS, SESSIONS, JobDefinition

PORT, TOKEN = 8123, "a-token"


class Counter:
    def __init__(self, arguments, emit):
        self.total = arguments["start"]

    def handle(self, command, emit):
        if command < 0:
            raise LabError("It is negative.", "Add instead.")
        self.total += command
        emit({"pid": os.getpid()})
        return self.total


def spin(_arguments, emit):
    emit({"pid": os.getpid()})
    while True:
        pass


def execute_with_test_entries(request, post):
    JOBS["spin"], SESSIONS["counter"] = JobDefinition(f"{__name__}:spin"), JobDefinition(f"{__name__}:Counter")
    worker.execute(request, post)


@pytest.fixture
def app(monkeypatch):
    monkeypatch.setitem(JOBS, "spin", JobDefinition("", runs_code=True))
    monkeypatch.setitem(SESSIONS, "counter", JobDefinition(""))
    monkeypatch.setattr(jobs, "execute", execute_with_test_entries)
    return make_app(PORT, TOKEN)


class Connection:
    """A POST request whose response is read line by line. Starlette's test client would wait for its end."""

    def __init__(self, app, path, body):
        self._incoming, self._outgoing = asyncio.Queue(), asyncio.Queue()
        self._incoming.put_nowait({"type": "http.request", "body": json.dumps(body).encode()})
        headers = [(b"host", f"127.0.0.1:{PORT}".encode()), (b"x-fencepost-token", TOKEN.encode())]
        scope = {"type": "http", "method": "POST", "path": path, "query_string": b"", "headers": headers}
        self._task = asyncio.create_task(app(scope, self._incoming.get, self._outgoing.put))

    async def read(self):
        while not (body := (await self._outgoing.get()).get("body")):
            pass
        return json.loads(body)

    async def close(self):
        self._incoming.put_nowait({"type": "http.disconnect"})
        await self._task


@pytest.mark.thorough
def test_disconnect_ends_a_job_in_an_endless_loop(app):
    async def main():
        job = Connection(app, "/api/jobs", {"job": "spin"})
        pid = (await job.read())["pid"]
        await job.close()
        assert not psutil.pid_exists(pid)

    asyncio.run(main())


@pytest.mark.thorough
def test_session_keeps_its_state_after_an_error_and_ends_on_disconnect(app, monkeypatch):
    monkeypatch.setattr("fencepost.runtime.worker._CLEAN_UP_S", None)

    async def main():
        session = Connection(app, "/api/sessions", {"session": "counter", "arguments": {"start": 10}})
        path = f"/api/sessions/{(await session.read())['sessionId']}"
        assert await session.read() == {"end": {}}
        assert (await Connection(app, path, {"command": -1}).read())["error"]["cause"] == "It is negative."
        for total in (12, 14):
            command = Connection(app, path, {"command": 2})
            pid = (await command.read())["pid"]
            assert await command.read() == {"end": total}
        psutil.Process(pid).suspend()  # Ctrl-C gives a request only a second, so a slow worker is not awaited
        await session.close()
        assert not psutil.pid_exists(pid)
        assert (await Connection(app, path, {"command": 2}).read())["cause"] == "The session has ended."

    asyncio.run(main())


@pytest.mark.parametrize(("name", "cause"), [("spin", "does not run code"), ("missing", "no job or session")])
def test_cluster_server_rejects_unknown_jobs_and_jobs_that_run_code(app, name, cause):
    client = TestClient(make_app(PORT, TOKEN, cluster="one"), base_url=f"http://127.0.0.1:{PORT}")
    response = client.post("/api/jobs", params={"token": TOKEN}, json={"job": name})
    assert response.status_code == 400 and cause in response.json()["cause"]


def test_source_survives_its_query_string():
    source = Source(scenario="a b&c", seed=0, changes=("x=1", "y=é"), steps=("{at: 1s}",), answer="{}", grade=True)
    assert parse_source(source.query) == source
    assert parse_source(Source(run="runs/x").query) == Source(run="runs/x")


def test_unexpected_error_of_a_job_is_sent_to_the_page(monkeypatch):
    monkeypatch.setitem(JOBS, "broken", JobDefinition("operator:truediv"))
    messages = []
    worker.execute(json.dumps({"job": "broken", "arguments": {}}), messages.append)
    (message,) = map(json.loads, messages)
    assert message["error"]["cause"].startswith("The run ended early: TypeError")
