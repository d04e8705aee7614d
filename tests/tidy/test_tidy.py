"""Coding rules that keep the source readable and simulation runs deterministic."""

from __future__ import annotations

import ast
import re
from collections import Counter
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
BANNED_NAMES = {"utils", "util", "common", "helpers", "helper", "misc", "manager"}
CORE = (
    "base",
    "protocol/records",
    "protocol/wire",
    "server/storage",
    "server/raft",
    "server/metadata",
    "server/controller",
    "server/replication",
    "server/groups",
    "server/transactions",
    "server/share",
    "server/coordination",
)
DOCSTRING = re.compile(r'(#.*\n|\n)*r?"""\s*(?!""")\S')
MAY_ITERATE_OVER_A_SET = re.compile(r"\bin[\s(]+(set\(|frozenset\(|\{|#)")
"""Selects the files that are worth parsing, which is slow."""


def sources() -> list[Path]:
    """Return every Python file that is not generated."""
    found = [*(ROOT / "cluster" / "fencepost").rglob("*.py"), *(ROOT / "tests").rglob("*.py")]
    return sorted(path for path in found if "rpc" not in path.relative_to(ROOT).parts)


def iterates_over_a_set(node: ast.AST) -> bool:
    if not isinstance(node, ast.For | ast.comprehension):
        return False
    is_set_call = isinstance(node.iter, ast.Call) and getattr(node.iter.func, "id", "") in ("set", "frozenset")
    return is_set_call or isinstance(node.iter, ast.Set | ast.SetComp)


@pytest.mark.thorough
def test_every_module_has_a_docstring_and_no_loop_over_a_set() -> None:
    """Set order varies between processes, so two runs with the same seed would differ."""
    for path in sources():
        text = path.read_text()
        assert not text or DOCSTRING.match(text), f"{path} has no docstring"
        if MAY_ITERATE_OVER_A_SET.search(text):
            assert not any(map(iterates_over_a_set, ast.walk(ast.parse(text)))), f"{path} iterates over a set"


def test_no_module_or_package_has_a_generic_name() -> None:
    parts = {path: path.with_suffix("").relative_to(ROOT).parts for path in sources()}
    assert [path for path, names in parts.items() if BANNED_NAMES & {*names}] == []


@pytest.mark.thorough
@pytest.mark.parametrize("room", CORE)
def test_core_has_no_async_code(room: str) -> None:
    for path in sorted((ROOT / "cluster" / "fencepost" / room).rglob("*.py")):
        for node in ast.walk(ast.parse(path.read_text())):
            is_port = path.name == "ports.py"  # the Disk port declares `sync`, which the shell awaits
            assert is_port or not isinstance(node, ast.AsyncFunctionDef | ast.Await), f"{path}: {ast.dump(node)[:80]}"


def test_no_two_test_files_have_the_same_name() -> None:
    """pytest imports test files by base name, so two files with the same name collide."""
    names = Counter(path.name for path in (ROOT / "tests").rglob("*.py"))
    own = ("conftest.py", "__main__.py", "__init__.py")
    assert [name for name, count in names.items() if count > 1 and name not in own] == []


@pytest.mark.thorough
def test_only_a_partition_assigns_its_fields() -> None:
    """A reader can then find every change of a replica's state in partition.py."""
    server = ROOT / "cluster" / "fencepost" / "server"
    assignments = [
        f"{path}:{node.lineno}"
        for package in ("replication", "node", "broker")
        for path in sorted((server / package).rglob("*.py"))
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Attribute)
        and isinstance(node.ctx, ast.Store)
        and ast.unparse(node.value).endswith(("partition", "replica"))
    ]
    assert assignments == []


def test_no_file_imports_from_a_test_file():
    imports_test_file = re.compile(r"^from tests\.[\w.]*\btest_\w+ import", re.MULTILINE)
    importers = [path.name for path in (ROOT / "tests").rglob("*.py") if imports_test_file.search(path.read_text())]
    assert importers == [], "Move the shared helper to a module whose name does not start with test_."
