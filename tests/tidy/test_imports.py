"""The package has no import cycles, either at run time or for the type checker.

A cycle between two modules usually means that an interface is missing, or that an ID should be passed instead of an
object. An import under TYPE_CHECKING hides the cycle from the interpreter, but not from the reader.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


def module_name(path: Path) -> str:
    parts = path.relative_to(ROOT / "cluster").with_suffix("").parts
    return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)


def statements(node: ast.AST) -> Iterator[ast.AST]:
    """Like `ast.walk`, but without expressions, which are most of the nodes and contain no imports."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield child
            yield from statements(child)


def imported_modules(text: str, known: Mapping[str, object]) -> list[str]:
    """Return the modules in `known` that `text` imports, including function-level and conditional imports."""
    found: list[str] = []
    for node in statements(ast.parse(text)):
        if isinstance(node, ast.Import):
            found += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module is not None:
            submodules = [f"{node.module}.{alias.name}" for alias in node.names]
            # `from package import module` refers to the module; `from package import Class` to the package.
            found += [name if name in known else node.module for name in submodules]
    return sorted({name for name in found if name in known})


def find_cycle(sources: Mapping[str, str]) -> list[str] | None:
    """Return an import cycle, or None. Each module imports the previous one, and the last equals the first."""
    try:
        TopologicalSorter({name: imported_modules(text, sources) for name, text in sources.items()}).prepare()
    except CycleError as error:
        circle: list[str] = error.args[1]
        return circle
    return None


@pytest.mark.thorough
def test_package_has_no_import_cycles() -> None:
    paths = sorted((ROOT / "cluster" / "fencepost").rglob("*.py"))
    sources = {module_name(path): path.read_text() for path in paths}
    for stub in (ROOT / "cluster" / "fencepost").rglob("__init__.pyi"):
        sources[module_name(stub)] += stub.read_text().replace("from .", f"from {module_name(stub)}.")
    circle = find_cycle(sources)
    assert circle is None, "each imports the one before: " + " <- ".join(circle or [])


@pytest.mark.parametrize(
    "importing",
    [
        "from room.host import Host",
        "from room import host",
        "import room.host",
        "if TYPE_CHECKING:\n    from room.host import Host",
        "def late():\n    from room.host import Host",
    ],
)
def test_cycle_is_detected_for_every_form_of_import(importing: str) -> None:
    modules = {"room": "", "room.guest": importing, "room.host": "from room.guest import Guest"}
    assert find_cycle(modules) is not None
    assert find_cycle({**modules, "room.host": "from elsewhere import Guest"}) is None
