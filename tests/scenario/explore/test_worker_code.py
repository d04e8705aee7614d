"""A Dask worker may join at any time, so each task checks that it runs the search's code."""

import pickle

import pytest

from fencepost import LabError
from fencepost.scenario.study.pools import dask_subprocess

pytestmark = pytest.mark.thorough


def test_task_runs_only_on_a_worker_with_the_same_code(monkeypatch):
    monkeypatch.setattr(dask_subprocess, "call_in_subprocess", lambda function, *arguments: function(*arguments))
    task = pickle.dumps((abs, -3))
    assert dask_subprocess.call_with_same_code(dask_subprocess.source_digest(), task) == 3
    with pytest.raises(LabError, match="different version"):
        dask_subprocess.call_with_same_code("another digest", task)
