"""Selecting events by kind gives the same result with and without the index."""

import dataclasses
import pickle

from fencepost.base.trace.events import PhaseBegan, RecordSent, StepEnded, Traced
from fencepost.base.trace.selection import Trace, select

EVENTS = [Traced(at, "p1", RecordSent("t", 0, f"v{at}") if at % 3 else PhaseBegan("faults")) for at in range(10)]


def test_the_index_follows_a_growing_trace():
    trace = Trace()
    for traced in EVENTS:
        trace.append(traced)
        for kinds in ((), (StepEnded,), (RecordSent,), (PhaseBegan,), (RecordSent, PhaseBegan)):
            expected = [one for one in trace if isinstance(one.event, kinds)]
            assert list(select(trace, *kinds)) == list(select(iter(trace), *kinds)) == expected
    assert list(select(pickle.loads(pickle.dumps(trace)), PhaseBegan)) == EVENTS[::3]


def test_events_work_with_the_dataclass_functions():
    moved = dataclasses.replace(EVENTS[0], time_us=7)
    assert dataclasses.asdict(moved) == {"time_us": 7, "node": "p1", "event": {"phase": "faults"}}
