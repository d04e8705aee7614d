"""The processes of `make test` together run every test file once, and reject a test of the core that CI omits."""

from argparse import ArgumentTypeError
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.suite.shards import divide, parse_shard
from tests.suite.tiers import core_functions_outside_ci


@pytest.mark.parametrize("count", [1, 2, 3, 8])
def test_each_file_is_in_exactly_one_shard(count):
    seconds = {Path(f"test_{number}.py"): number % 3 for number in range(6)}
    assert sorted(file for shard in divide(seconds, count) for file in shard) == sorted(seconds)


def test_shards_take_equally_long():
    seconds = {Path(f"test_{number}.py"): wall_s for number, wall_s in enumerate([1, 6, 1, 2, 1, 1])}
    assert [sum(map(seconds.get, shard)) for shard in divide(seconds, 2)] == [6, 6]


@pytest.mark.parametrize("text", ["0/2", "3/2", "1/0", "1", "1/", "-1/2"])
def test_invalid_shard_is_rejected(text):
    with pytest.raises(ArgumentTypeError, match="such as 1/2"):
        parse_shard(text)


def collected(nodeid, *markers):
    return SimpleNamespace(nodeid=nodeid, iter_markers=lambda: [SimpleNamespace(name=name) for name in markers])


def test_only_a_core_function_needs_a_case_in_ci():
    items = [
        collected("tests/server/test_a.py::test_covered[1]", "thorough"),
        collected("tests/server/test_a.py::test_covered[2]", "extended"),
        collected("tests/server/test_a.py::test_omitted[1]", "extended"),
        collected("tests/server/test_a.py::test_omitted[2]", "soak"),
        collected("tests/ui/test_b.py::test_further_case", "extended"),
    ]
    assert core_functions_outside_ci(items) == ["tests/server/test_a.py::test_omitted"]
