"""The flag that regenerates the interaction transcripts, so that a behavior change is reviewed as a diff."""

from __future__ import annotations

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--rewrite", action="store_true", help="regenerate the expected output in tests/server/raft/interaction/*.txt"
    )
