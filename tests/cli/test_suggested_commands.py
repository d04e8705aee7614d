"""A command that a hint suggests selects the same cluster as the command that printed it."""

from __future__ import annotations

import re

import pytest
from tests.cli.in_process import run_in_process

CRASHED = {"nodes": [{"name": "b1", "state": "crashed"}]}
PENDING = [{"name": "shop", "acks": "1", "acks_pending": True}]


@pytest.mark.parametrize(
    "command",
    [
        "faults",
        "heal",
        "sample ls",
        "sample set",
        "sample set --acks 1",
        "topic create",
        "topic rm",
        "topic describe missing",
        "break partition b1 - b2",
    ],
)
def test_hint_names_a_cluster_that_is_not_the_default(monkeypatch: pytest.MonkeyPatch, command: str) -> None:
    for module in ("experiments.faults", "experiments.heal", "clusters.topic"):
        monkeypatch.setattr(
            f"fencepost.cli.{module}.send_command", lambda _, sent, **__: CRASHED if sent == "ps" else []
        )
    monkeypatch.setattr("fencepost.lab.supervisor.samples.list_samples", lambda _: [])
    monkeypatch.setattr("fencepost.lab.supervisor.samples.change_samples", lambda _, **__: PENDING)
    (hint,) = re.findall(r"fencepost [^`\n]+", run_in_process(*command.split(), "--name", "other").stderr)
    assert hint.endswith(" --name other")
    assert "--name" not in run_in_process(*command.split()).stderr
