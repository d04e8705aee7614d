"""A cluster with its HTTP API, and clients for it."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import httpx2 as httpx
import jsonschema
import pytest

PAGE = (Path(__file__).resolve().parents[2] / "docs" / "http.md").read_text()
EXAMPLES = dict(re.findall(r"```(\w+)\n(.*?)```", PAGE, flags=re.DOTALL))


def run(environment: dict[str, str], *command: str, cwd: Path | None = None) -> str:
    done = subprocess.run(command, env=environment, cwd=cwd, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def environment(tmp_path_factory: pytest.TempPathFactory):
    """The variables of a shell that has run the page's first command."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    before = {**os.environ, "PATH": path, "FENCEPOST_HOME": str(tmp_path_factory.mktemp("home"))}
    start = EXAMPLES["sh"].replace(" -d ", f" -d --rm --until-exit-of {os.getpid()} ")
    yield json.loads(
        run(before, "bash", "-ec", f"{start}python -c 'import json, os; print(json.dumps({{**os.environ}}))'")
    )
    run(before, "fencepost", "down")


@pytest.fixture
def client(environment):
    headers = {"Authorization": f"Bearer {environment['FENCEPOST_TOKEN']}"}
    with httpx.Client(base_url=environment["FENCEPOST_URL"], headers=headers, timeout=90, trust_env=False) as client:
        yield client


@pytest.fixture
def api(client):
    """Make a request, and compare its response with the OpenAPI document."""
    document = client.get("/openapi.json").json()

    def request(method: str, path: str, body: object = None, status: int = 200):
        response = client.request(method, f"/api/v1/{path}", json=body)
        assert response.status_code == status, response.text
        operation = document["paths"]["/api/v1/" + re.sub("/.*", "/{fault_id}", path)][method.lower()]
        schema = operation["responses"][str(status)]["content"]["application/json"]["schema"]
        jsonschema.validate(response.json(), {**schema, "components": document["components"]})
        return response.json()

    return request
