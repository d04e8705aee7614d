"""Feeds and set-up commands get their input as data, and their failures are errors with output."""

import asyncio
import sys
import threading
from contextlib import AsyncExitStack
from http.server import BaseHTTPRequestHandler, HTTPServer
from types import SimpleNamespace

import pytest
from pydantic import ValidationError

from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.feed import Feed
from fencepost.scenario.language.programs.program import Program
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.running.deployment import Deployment
from fencepost.service.running.feed import Feeder

pytestmark = pytest.mark.live

VALUE = """a'b"; $(touch spliced) `touch spliced` {dir} é"""
RECORD = ServiceRecord(b"k/1", VALUE.encode(), (("Authorization", b"token"),))


def deploy(tmp_path, story, **keys):
    async def main():
        program = Program.model_validate({"run": ["true"], "cwd": str(tmp_path), **keys})
        target = SimpleNamespace(bootstrap="127.0.0.1:1,127.0.0.1:2", emit=lambda *_: None)
        deployment = Deployment("app", program, target, tmp_path / "scratch", tmp_path)
        async with AsyncExitStack() as resources:
            await deployment.set_up("", resources)
            return await story(deployment)

    return asyncio.run(main())


def submit(tmp_path, feed, times=1, *, has_faults=False):
    async def story(deployment):
        feeder = Feeder(Feed.model_validate(feed), deployment, lambda: asyncio.sleep(0, has_faults))
        return [await feeder.submit(RECORD, {"id": 123456789}) for _ in range(times)]

    return deploy(tmp_path, story)


@pytest.fixture
def api():
    """A server that responds with the statuses in `statuses`, and keeps the requests."""

    class Handler(BaseHTTPRequestHandler):
        def do_PUT(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            server.requests.append((self.path, self.headers["Authorization"], body.decode()))
            self.send_response(server.statuses.pop(0))
            self.end_headers()
            self.wfile.write(b"the reason")

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.requests, server.feed = [], {"url": f"PUT http://127.0.0.1:{server.server_port}/{{id}}?key={{key}}"}
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def test_command_gets_the_input_as_argument_variable_and_standard_input(tmp_path):
    script = 'printf "%s\\n" "$1" "$FENCEPOST_VALUE" "$FENCEPOST_ID" >got; cat >>got'
    assert submit(tmp_path, {"run": ["sh", "-c", script, "sh", "{value}"]}) == [True]
    assert (tmp_path / "got").read_text().splitlines() == [VALUE, VALUE, "123456789", VALUE]
    assert not (tmp_path / "spliced").exists()


@pytest.mark.parametrize(
    "command",
    [
        ["/bin/sh", "-c", "echo {value}"],
        ["docker", "compose", "exec", "db", "bash", "-ec", "echo {id}"],
        ["bash", "-c", "-e", "--", "echo {key}"],
        ["sh", "-c", "echo {ref}"],
    ],
)
def test_input_placeholder_in_shell_text_is_rejected(command):
    with pytest.raises(ValidationError, match=r"\$FENCEPOST_"):
        Feed.model_validate({"run": command})


def test_request_carries_the_input(tmp_path, api):
    api.statuses = [201]
    assert submit(tmp_path, api.feed) == [True]
    assert api.requests == [("/123456789?key=k%2F1", "token", VALUE)]


@pytest.mark.thorough
def test_input_that_was_repeated_during_startup_is_unacknowledged(tmp_path, api):
    api.statuses = [503, 200, 200]
    assert submit(tmp_path, api.feed, 2) == [False, True]


def test_failure_during_a_fault_is_unacknowledged(tmp_path, api):
    api.statuses = [200, 500, 302]
    assert submit(tmp_path, api.feed, 3, has_faults=True) == [True, False, False]


@pytest.mark.parametrize("statuses", [[404], [200, 500]])
def test_failed_request_without_a_fault_is_an_error_with_the_response(tmp_path, api, statuses):
    api.statuses = list(statuses)
    with pytest.raises(LabError, match=rf"status {statuses[-1]}.\n  \| the reason"):
        submit(tmp_path, api.feed, 2)


def test_failed_command_without_a_fault_is_an_error_with_its_output(tmp_path):
    with pytest.raises(LabError, match=r"feed command failed with status 1.\n  \| mkdir"):
        submit(tmp_path, {"run": ["mkdir", "once"]}, 2)


def test_failed_setup_is_an_error_with_its_output_and_is_torn_down(tmp_path):
    with pytest.raises(LabError, match=r"set-up command failed with status 3.\n  \| no database"):
        deploy(tmp_path, None, setup=["sh", "-c", "echo no database; exit 3"], teardown=["touch", "torn-down"])
    assert (tmp_path / "torn-down").exists()


@pytest.mark.thorough
def test_only_the_program_gets_the_proxy_of_a_server_that_setup_started(tmp_path):
    server = "import socket, sys; s = socket.create_server(('127.0.0.1', int(sys.argv[1]))); s.accept(); s.accept()"

    async def story(deployment):
        (launch,) = deployment.surroundings.launches(1)
        proxy = deployment.surroundings.proxies["db"]
        return launch.environment["DB"], await deployment.query(["printenv", "DB"]), str(proxy.upstreams[0])

    setup = ["sh", "-c", '"$@" &', "sh", sys.executable, "-c", server, "{db.port}"]
    own, helper, direct = deploy(tmp_path, story, dependencies={"db": "auto"}, env={"DB": "{db}"}, setup=setup)
    assert helper == [direct]
    assert own != direct
