"""Apache Kafka's normalized responses. Each conversation has a compressed file, with a line of JSON for each step."""

from __future__ import annotations

import json
import lzma
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from conversation import Step
from normal_form import Keyed

FOLDER = Path(__file__).with_name("responses")
_KEYED = "by key"


def save(name: str, steps: Sequence[tuple[Step, Any]]) -> None:
    lines = [json.dumps([step.name, step.api, _encoded(response)]) + "\n" for step, response in steps]
    _file(name).write_bytes(lzma.compress("".join(lines).encode()))


def load(name: str) -> list[tuple[Step, Any]]:
    assert _file(name).exists(), f"Kafka's responses are not stored. Run this test with -k {name} --rewrite-pinned."
    lines = lzma.decompress(_file(name).read_bytes()).splitlines()
    rows = [json.loads(line, object_hook=_decoded) for line in lines]
    return [(Step(step, api, None), response) for step, api, response in rows]


def _file(name: str) -> Path:
    return FOLDER / f"{name}.jsonl.xz"


def _encoded(value: Any) -> Any:
    """Store a `Keyed` as pairs, because the keys of a JSON object can only be strings."""
    if isinstance(value, Keyed):
        return {_KEYED: [[key, _encoded(each)] for key, each in value.items()]}
    if isinstance(value, dict):
        return {key: _encoded(each) for key, each in value.items()}
    return [_encoded(each) for each in value] if isinstance(value, list) else value


def _decoded(fields: dict[str, Any]) -> dict[Any, Any]:
    return Keyed(fields[_KEYED]) if _KEYED in fields else fields
