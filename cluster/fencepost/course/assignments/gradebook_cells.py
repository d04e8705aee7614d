"""The assignment columns of `fencepost grade`."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache

from fencepost.course.assignments.catalogue import ASSIGNMENTS, find_assignment
from fencepost.course.assignments.subprocess_grading import grade_in_subprocess


def assignment_cells(
    sources: Mapping[str, str], *, allows_exec: bool, timeout_s: int
) -> tuple[dict[str, str], list[str]]:
    """Return a cell for each answer, and the problems. Code is executed only with `allows_exec`."""
    submitted = [assignment.name for assignment in ASSIGNMENTS if assignment.name in sources]
    cells = {
        f"assignment {name}": _cell(name, sources[name], timeout_s) if allows_exec else "not graded"
        for name in submitted
    }
    problems = [f"there is no assignment {name}" for name in sources if name not in submitted]
    if submitted and not allows_exec:
        problems.append("assignments are graded only with --allow-exec, which runs students' code without a sandbox")
    return cells, problems


@cache
def _cell(name: str, source: str, timeout_s: int) -> str:
    *_, last = grade_in_subprocess(find_assignment(name), source, timeout_s=timeout_s)
    if last.verdict == "passed":
        return "solved"
    return f"{'not solved' if last.verdict == 'failed' else last.verdict}: {last.title} ({last.summary})"
