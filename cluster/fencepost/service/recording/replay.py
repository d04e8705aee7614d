"""Rebuild a program's activity from a trace. Recordings of format 1 need that, because they do not hold it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

import msgspec

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.event import Traced
from fencepost.base.trace_lines import decode_lines
from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.recording.recording import Recording


@dataclass(frozen=True, slots=True)
class TraceExtent:
    """Which part of a run's trace is about the program."""

    program: str
    client_ids: Sequence[str]
    dependencies: Sequence[str]
    first_us: int
    last_us: int


class _Scenario(msgspec.Struct):
    setting: Setting


class _FormerFields(msgspec.Struct):
    trace: TraceExtent
    scenario: _Scenario


def replay(events: Iterable[Traced], extent: TraceExtent, setting: Setting) -> LiveActivity:
    """Return the activity as it was at the end of an extent."""
    model = TraceModel(ClusterState(setting=setting))
    activity = LiveActivity(extent.program, frozenset(extent.client_ids).__contains__, model.ledger)
    activity.dependencies.update(extent.dependencies)
    for traced in events:
        if traced.time_us > extent.last_us:
            break
        model.apply(traced)
        if traced.time_us >= extent.first_us:
            activity.on_event(traced)
    return activity


def upgrade(recording: Recording, content: bytes, folder: Path) -> Recording:
    """Add the activity to a recording of format 1, whose JSON is `content`. Raises LabError (usage) or ValueError."""
    former = msgspec.json.decode(content, type=_FormerFields)
    try:
        events = decode_lines((folder / "events.jsonl").read_bytes())
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise LabError(f"The trace in {folder} cannot be read: {error}.", "Run the test again.", USAGE) from None
    if not events or events[-1].time_us < former.trace.last_us:
        raise LabError(f"The trace in {folder} ends before its recording.", "Run the test again.", USAGE)
    activity = replay(events, former.trace, former.scenario.setting)
    return recording.with_activity(activity, Verify.model_validate(recording.scenario.verify))
