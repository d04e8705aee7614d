"""Assign inputs and outputs to tumbling windows. These are aligned to the epoch, and named by their start."""

from __future__ import annotations

from datetime import UTC, datetime

from fencepost.scenario.language.programs.contract import Window
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.fields import field_text
from fencepost.service.recording.output_numbers import as_number
from fencepost.service.recording.records import ServiceRecord, iso_time

_CLOSING_INPUTS_MAX = 500
_SECONDS_MAX = 10**11
"""A larger time is in milliseconds. As seconds it would be after the year 5000, and as milliseconds it is in 1973."""


def input_window(window: Window, record: ServiceRecord) -> str:
    """Return the window of an input's event time."""
    return iso_time(record.timestamp - record.timestamp % window.size_ms)


def output_window(window: Window, output: ServiceRecord) -> str | None:
    """Return the window that an output names, or None if its field is not a time.

    A window is identified by its start, and the output's field holds either the start or the end.
    """
    if (time_ms := _time_ms(field_text(output, window.field) or "")) is None:
        return None
    is_start_time = bool(window.start)  # `window.start` is the name of a field, if the contract gives one
    return iso_time(time_ms if is_start_time else time_ms - window.size_ms)


def closes_at_ms(window: Window, record: ServiceRecord) -> int:
    """Return the event time from which the result of an input's window is due."""
    if window.closes_after is None:
        return 0
    return record.timestamp - record.timestamp % window.size_ms + window.size_ms + window.closes_after // 1000


def inputs_to_close_windows(verify: Verify) -> int:
    """Return how many more inputs move event time past the windows that are open now.

    A window closes once event time is `closes_after` past its end. Event time advances by `verify.event_time` from one
    round to the next, and a round has an input for each input topic.
    """
    windows = (clause.window for clause in verify.contract.totals if clause.window)
    spans_us = [window.size + window.closes_after for window in windows if window.closes_after is not None]
    if not spans_us or verify.event_time is None:
        return 0
    rounds = min(max(spans_us) // verify.event_time + 1, _CLOSING_INPUTS_MAX)
    return rounds * max(1, len(verify.input_topics))


def _time_ms(text: str) -> int | None:
    """Parse epoch seconds, epoch milliseconds or an ISO time, which is UTC by default. Otherwise return None."""
    if (number := as_number(text)) is not None:
        time_ms = int(number * 1000 if number < _SECONDS_MAX else number)
    else:
        try:
            time = datetime.fromisoformat(text)
        except ValueError:
            return None
        time_ms = round(time.replace(tzinfo=time.tzinfo or UTC).timestamp() * 1000)
    return time_ms if 0 <= time_ms < 1000 * _SECONDS_MAX else None
