"""A client of the web UI's server, and the frames that it receives."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest
from starlette.testclient import TestClient

from fencepost.ui.web.server import make_app

PORT, TOKEN = 8123, "a-token"


@pytest.fixture(scope="module")
def client() -> Iterator[TestClient]:
    with TestClient(make_app(PORT, TOKEN), base_url=f"http://127.0.0.1:{PORT}") as started:
        yield started


def watched(client: TestClient, **source: str) -> list[dict[str, Any]]:
    answer = client.get("/api/watch", params={"token": TOKEN, **source})
    assert answer.status_code == 200, answer.text
    return [json.loads(line.removeprefix("data: ")) for line in answer.text.splitlines() if line.startswith("data: ")]


def steps_of(messages: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [step for message in messages for step in message.get("steps", ())]
