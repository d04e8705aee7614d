"""Derives a test's tier from its markers, and finds the tests of the core that CI would omit."""

import pytest

OUTSIDE_CI = ("extended", "soak")
CORE = (
    "tests/analysis/invariants/",
    "tests/cli/clusters/",
    "tests/cli/servers/",
    "tests/lab/faults/",
    "tests/lab/supervisor/",
    "tests/mutants/",
    "tests/network/",
    "tests/protocol/",
    "tests/real_clients/",
    "tests/released/",
    "tests/runtime/",
    "tests/server/",
)
"""The tests of the brokers, Raft, the runtime, the network and stored data."""


def tier_of(item: pytest.Item) -> str:
    markers = {marker.name for marker in item.iter_markers()}
    for tier in ("soak", "extended", "exclusive"):
        if tier in markers:
            return tier
    if "thorough" not in markers:
        return "quick"
    return "live" if "live" in markers else "thorough"


def core_functions_outside_ci(items: list[pytest.Item]) -> list[str]:
    """Return the test functions of the core that have no case in `.ci/run`."""
    core = [item for item in items if item.nodeid.startswith(CORE)]
    in_ci = {_function_of(item) for item in core if tier_of(item) not in OUTSIDE_CI}
    return sorted({_function_of(item) for item in core} - in_ci)


def _function_of(item: pytest.Item) -> str:
    return item.nodeid.partition("[")[0]
