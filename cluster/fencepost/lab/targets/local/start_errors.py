"""Explains why a local cluster did not start, or why a node failed, from the nodes' logs."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from fencepost.lab.errors import LabError
from fencepost.runtime.live.processes.launch_spec import LOG_FILE
from fencepost.runtime.live.processes.launcher import NodeExit

_LINES_SHOWN = 30  # enough for a stack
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
            remedy += "\nOn a busy machine, use the steady or the kafka profile: its timeouts are longer."
        return LabError("\n".join([f"After {timeout_s:g} s {what}.", *self._errors()]), remedy)

    def _errors(self) -> list[str]:
        """Return the latest distinct errors."""
        errors: dict[str, None] = {}
        for path, start in self._starts.items():
            if path.exists():
                with path.open("rb") as log:
                    log.seek(start)
                    lines = log.read().decode(errors="replace").splitlines()
                errors |= {f"{path.parent.name}: {line}": None for line in lines if " ERROR " in line}
        return list(errors)[-_ERRORS_SHOWN:]


def crash_error(end: NodeExit, directory: Path, *, is_kept: bool) -> LabError:
    """Return the error for a node that exited while it was needed."""
    if end.cause:
        return LabError(f"{end.name} could not start: {end.cause}.", log_remedy(directory, is_kept=is_kept))
    if not is_kept:
        return LabError(f"{end.name} ended with {end.description}.", log_remedy(directory, is_kept=False))
    log = directory / LOG_FILE
    return LabError(f"{end.name} ended with {end.description}:\n{_tail(log, _LINES_SHOWN)}", f"Full log: {log}")


def log_remedy(directory: Path, *, is_kept: bool) -> str:
    """Refer to a node's log. One that is about to be deleted is quoted."""
    log = directory / LOG_FILE
    if is_kept:
        return f"Its log: {log}"
    tail = _tail(log, _LINES_SHOWN)
    return f"Its log ends with:\n{tail}" if tail else "Its log is empty."


def _tail(path: Path, lines: int) -> str:
    return "\n".join(path.read_text(errors="replace").splitlines()[-lines:]) if path.exists() else ""
