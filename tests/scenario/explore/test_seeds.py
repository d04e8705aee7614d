"""The worker processes that run many seeds."""

from __future__ import annotations

import os
from importlib.util import find_spec

import pytest

from fencepost.runtime.worker import Worker
from fencepost.scenario.study.pools import process_pool


@pytest.mark.thorough
@pytest.mark.live
def test_workers_are_replaced_without_losing_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(process_pool, "TRIALS_PER_WORKER", 3)
    with process_pool.ProcessPool(1) as pool:
        workers = list(pool.map_unordered(os.getpid, [()] * 7))
    assert (len(workers), len(set(workers))) == (7, 3)


@pytest.mark.thorough
@pytest.mark.live
def test_workers_do_not_import_hypothesis() -> None:
    with process_pool.ProcessPool(1) as pool, Worker() as worker:
        (spec,) = pool.map_unordered(find_spec, [("hypothesis",)])
        assert (spec, worker.submit(find_spec, "hypothesis").result()) == (None, None)
    assert find_spec("hypothesis") is not None
