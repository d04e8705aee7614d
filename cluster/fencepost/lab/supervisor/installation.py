"""Notices that Fencepost was upgraded under a running supervisor, whose later imports then fail or do not match."""

from __future__ import annotations

from pathlib import Path

from fencepost.base import release
from fencepost.lab.errors import LabError


def installed_at_ns() -> int | None:
    """Return when this process's installation was last written, or None if it has been removed."""
    try:
        return Path(release.__file__).stat().st_mtime_ns
    except FileNotFoundError:
        return None


def restart_needed(name: str, command: str) -> LabError:
    """Return the error for a cluster that `command` started from an earlier installation."""
    cause = f"Fencepost was upgraded or reinstalled after the cluster {name} started."
    return LabError(cause, f"Restart the cluster: `fencepost down --name {name}`, then `{command}`.")
