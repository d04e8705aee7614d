"""Serves a schema registry whose schemas are stored in a file."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from fencepost.runtime.atomic_files import write_atomically
from fencepost.tools.errors import usage
from fencepost.tools.schemas.registry_server import serve_registry
from fencepost.tools.schemas.registry_store import SchemaStore


@contextmanager
def running_registry(host: str, port: int, file: Path | None) -> Iterator[str]:
    """Serve a registry, and yield its URL. Without a file, schemas are kept in memory.

    Raises OSError if the port cannot be bound, and LabError (usage) if the file is not a registry's.
    """
    store = SchemaStore() if file is None else load_store(file)
    with serve_registry(store, host, port, partial(_save, file) if file else None) as url:
        yield url


def load_store(file: Path) -> SchemaStore:
    """Return the schemas in a registry's file, or none if it does not exist. Raises LabError (usage)."""
    if not file.exists():
        return SchemaStore()
    try:
        return SchemaStore.from_json(json.loads(file.read_text()))
    except (OSError, ValueError, KeyError, TypeError) as error:
        remedy = "Use a file that a Fencepost registry wrote, or move this one away to start without schemas."
        raise usage(f"{file} is not a registry file: {error}", remedy) from error


def _save(file: Path, content: dict[str, Any]) -> None:
    write_atomically(file, json.dumps(content))
