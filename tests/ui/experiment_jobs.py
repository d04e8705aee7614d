"""Runs the jobs of the experiment's column in the test's process."""

from __future__ import annotations

import json
from typing import Any

from fencepost.ui.workers.worker import execute


def job(name: str, query: str, kind: str = "job", **arguments: Any) -> list[dict[str, Any]]:
    messages: list[str] = []
    execute(json.dumps({kind: name, "arguments": {"query": query, **arguments}}), messages.append)
    return list(map(json.loads, messages))


def form_after(query: str, *edits: dict[str, Any]) -> dict[str, Any]:
    form = {"query": query}
    for edit in edits or [None]:
        (message,) = job("experiment", form["query"], edit=edit)
        assert "end" in message, message
        form = message["end"]
    return form


def typed(path: str, text: str, index: int = 0) -> dict[str, Any]:
    return {"path": path, "index": index, "typed": text}


def settings(form: dict[str, Any]) -> dict[str, Any]:
    return {setting["path"]: setting for group in form["groups"] for setting in group["settings"]}
