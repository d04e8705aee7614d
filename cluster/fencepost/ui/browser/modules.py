"""Selects the modules of Fencepost that the simulator in the browser can import."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping

from fencepost.ui.workers.job_table import JOBS, SESSIONS

LISTED_PACKAGES = ("fencepost/base/trace/", "fencepost/scenario/workloads/")
"""Packages that find their modules at run time, by listing their files."""


def reachable_files(sources: Mapping[str, bytes]) -> set[str]:
    """Return the paths among `sources` that the worker and its jobs import, directly or not, even inside a function."""
    paths = {path.removesuffix(".py").removesuffix("/__init__").replace("/", "."): path for path in sources}
    pending = [
        "fencepost.ui.workers.worker",
        *(entry.target.partition(":")[0] for entry in (*JOBS.values(), *SESSIONS.values())),
        *(module for module, path in paths.items() if path.startswith(LISTED_PACKAGES)),
    ]
    reached: set[str] = set()
    while pending:
        module = pending.pop()
        if module in paths and paths[module] not in reached:
            reached.add(paths[module])
            lazy_exports = sources.get(f"{paths[module]}i", b"")
            pending.append(module.rpartition(".")[0])
            pending += _imported_names(sources[paths[module]] + lazy_exports, module)
    return reached


def _imported_names(source: bytes, package: str) -> Iterator[str]:
    """Yield every name that may be an imported module. Only the stubs of packages have relative imports."""
    statements: list[ast.AST] = [ast.parse(source)]
    for node in statements:
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = f"{package}.{node.module}" if node.level else str(node.module)
            yield from (module, *(f"{module}.{alias.name}" for alias in node.names))
        else:
            statements += (child for child in ast.iter_child_nodes(node) if not isinstance(child, ast.expr))
