"""The files that Docker Compose reads when none is named."""

from __future__ import annotations

from pathlib import Path

_DEFAULT_NAMES = ("compose", "docker-compose")


def with_override(path: Path) -> list[Path]:
    """Return a Compose file, followed by the override file that a plain `docker compose up` would merge into it."""
    names = (f"{name}.override.{suffix}" for name in _DEFAULT_NAMES for suffix in ("yml", "yaml"))
    overrides = [path.with_name(name) for name in names if path.with_name(name).is_file()]
    return [path, *overrides[:1]] if path.stem in _DEFAULT_NAMES else [path]
