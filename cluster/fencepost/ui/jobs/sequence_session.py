"""Serves the Sequence view of a scenario or saved run. It is simulated once, and each command draws one diagram."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from fencepost.analysis.sequence.exports import view_json
from fencepost.scenario.run.output.capture import capture_run
from fencepost.scenario.run.output.saved_conversation import saved_conversation
from fencepost.ui.runs.plans import planned, seed_of
from fencepost.ui.runs.sources import parse_source
from fencepost.ui.workers.job_table import Emit


class SequenceSession:
    """A session of `job_table` for the source in `query`."""

    def __init__(self, arguments: Mapping[str, Any], _emit: Emit) -> None:
        source = parse_source(arguments.get("query"))
        if source.is_saved_run:
            self._conversation = saved_conversation(Path(source.run), finds_harm=True)
        else:
            plan = planned(source)
            self._conversation = capture_run(plan, seed_of(source, plan), finds_harm=True)

    def handle(self, command: Mapping[str, Any], _emit: Emit) -> dict[str, Any]:
        """Return the diagram that `follow` names."""
        return view_json(self._conversation, str(command.get("follow", "")))

    def close(self) -> None:
        """Release the messages."""
        del self._conversation
