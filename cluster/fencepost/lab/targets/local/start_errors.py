"""Explains why a local cluster did not start, from the logs of its nodes."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from fencepost.lab.errors import LabError
from fencepost.runtime.live.launch_spec import LOG_FILE
from fencepost.runtime.live.launcher import NodeExit

_LINES_SHOWN = 15
_ERRORS_SHOWN = 5


class StartLogs:
    """What nodes log from now on. Earlier lines belong to another start."""

    def __init__(self, directories: Iterable[Path]) -> None:
        paths = [directory / LOG_FILE for directory in directories]
        self._starts = {path: path.stat().st_size if path.exists() else 0 for path in paths}

    def timeout_error(self, timeout_s: float, unready: Sequence[str], *, is_kept: bool, profile: str) -> LabError:
        """Return the error for a start that took too long. Logs that are about to be deleted are quoted."""
        what = f"{', '.join(unready)} did not become ready" if unready else "the topics' replicas are not in sync"
        if is_kept:
            remedy = f"See the nodes' logs: {next(iter(self._starts)).parents[1]}/*/{LOG_FILE}."
        else:
            remedy = "\n".join(f"The log of {path.parent.name} ends with:\n{_tail(path, 3)}" for path in self._starts)
        if profile == "fast":
            remedy += "\nOn a busy machine, use the kafka profile: its timeouts are longer."
        return LabError("\n".join([f"After {timeout_s:g} s {what}.", *self._errors()]), remedy)

    def _errors(self) -> list[str]:
        """Return the latest distinct errors."""
        found: dict[str, None] = {}
        for path, start in self._starts.items():
            if path.exists():
                with path.open("rb") as log:
                    log.seek(start)
                    lines = log.read().decode(errors="replace").splitlines()
                found |= {f"{path.parent.name}: {line}": None for line in lines if " ERROR " in line}
        return list(found)[-_ERRORS_SHOWN:]


def crash_error(end: NodeExit, directory: Path) -> LabError:
    """Return the error for a node that exited while it was needed."""
    log = directory / LOG_FILE
    if end.cause:
        return LabError(f"{end.name} could not start: {end.cause}.", f"Its log: {log}")
    return LabError(f"{end.name} ended with {end.description}:\n{_tail(log, _LINES_SHOWN)}", f"Full log: {log}")


def _tail(path: Path, lines: int) -> str:
    return "\n".join(path.read_text(errors="replace").splitlines()[-lines:]) if path.exists() else ""
