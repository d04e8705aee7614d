"""Run the user's own checker on a recording. It reads JSON lines, and prints a verdict."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from typing import Any

from fencepost.base.plain_text import shown
from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.processes.commands import run_command, with_output
from fencepost.service.processes.process import Launch
from fencepost.service.recording.fields import field_text
from fencepost.service.recording.recording import Recording
from fencepost.service.recording.records import ServiceRecord, readable
from fencepost.service.result import CheckAnswer
from fencepost.service.verdict.comparison.assessment import Assessment, assess

_TIMEOUT_S = 60.0
_REASON_MAX = 500
_PROTOCOL = "It must exit with 0, and print `pass`, or lines that begin with `fail:` or `inconclusive:`."


def check_lines(seen: Assessment) -> Iterator[dict[str, Any]]:
    """Yield the inputs that the service was given or may have received, and then all outputs."""
    tracker, checked = seen.tracker, set(seen.comparison.checked())
    for entry in tracker.inputs:
        if entry.offsets or not entry.record.topic:
            yield {
                "type": "input",
                "id": tracker.first_id + entry.number,
                "topic": entry.record.topic or None,
                "partition": entry.partition if entry.offsets else None,
                "offset": entry.offsets[0] if entry.offsets else None,
                **_content(entry.record),
                "copies": max(entry.copies, entry.submissions),
                "required": entry in checked and seen.is_consumed(entry) and not tracker.dead_letters(entry),
            }
    for output in tracker.outputs:
        is_in_topic = output.topic in seen.verify.output
        yield {
            "type": "output",
            "ids": [tracker.first_id + number for number in seen.numbers(output)],
            "destination": output.topic or RESULTS,
            "partition": output.partition if is_in_topic else None,
            "offset": output.offset if is_in_topic else None,
            **_content(output),
        }


def _content(record: ServiceRecord) -> dict[str, Any]:
    headers = {name: readable(value) for name, value in record.headers}
    content = {"key": field_text(record, "key"), "value": field_text(record, "value"), "headers": headers}
    return content | ({"timestamp": record.timestamp} if record.timestamp >= 0 else {})


async def run_check(recording: Recording, verify: Verify, cwd: str | None) -> CheckAnswer:
    """Run the contract's command, if it has one.

    The verdict is not its exit code, because a script that crashes also exits with 1.
    """
    if (command := verify.contract.check) is None:
        return CheckAnswer()
    data = "".join(json.dumps(line) + "\n" for line in check_lines(assess(recording, verify))).encode()
    try:
        done = await run_command(Launch(command, dict(os.environ), cwd), _TIMEOUT_S, data=data)
        printed = done.checked("The check command", _PROTOCOL)
    except LabError as error:
        return CheckAnswer(error=f"{error.cause}\n{error.remedy}")
    lines = [line.strip().partition(":") for line in printed.splitlines() if line.strip()]
    if not lines or any(word not in ("pass", "fail", "inconclusive") for word, _, _ in lines):
        cause = with_output("The check command's output is not a verdict.", printed)
        return CheckAnswer(error=f"{cause}\n{_PROTOCOL}")
    reasons = [(word, shown(reason.strip(), _REASON_MAX) or "no reason given") for word, _, reason in lines]
    inconclusive_reasons = (
        f"the check command cannot decide: {reason}" for word, reason in reasons if word == "inconclusive"
    )
    return CheckAnswer([reason for word, reason in reasons if word == "fail"], next(inconclusive_reasons, ""))
