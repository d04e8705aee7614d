"""Make the schedules in which only the writes to one topic are rejected, as variants of the suite's own.

When all writes are rejected, a service that retries its first one never shows how it handles the others.

    sigkill-writing-TOPIC    The error can be retried, and the service is killed meanwhile.
    write-errors-TOPIC       The error cannot be retried, so it reaches the service's own code at once. A dead-letter
                             topic gets it if some of the user's own input goes there.
    malformed-input-TOPIC    The same for a dead-letter topic, while the service gets a record that it cannot parse.
    NAME-and-writes-TOPIC    The same for a dead-letter topic, while a dependency fails.

A correct service may exit or stop working after such an error, so the last three restart it, as an operator would.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from itertools import product

from fencepost.scenario.language.document import Document
from fencepost.service.recording.recording import OUTAGE
from fencepost.service.suite.schedules import NEXT_COMMIT, SERVICE, FaultSchedule

_KILL, _WRITE_ERRORS, _MALFORMED = "sigkill-writing", "write-errors", "malformed-input"
_WITH_DEPENDENCY = ("dependency-and-writes", "sink-and-writes")
_TOPIC_NAME_MAX = 60


def output_schedules(
    schedules: Sequence[FaultSchedule], topics: Sequence[str], dead_letter_topics: Sequence[str] = ()
) -> list[FaultSchedule]:
    """Return the variants for a service that writes to `topics`."""
    by_name = {schedule.name: schedule for schedule in schedules}

    def add(original: str, topic: str, description: str, steps: list[Document], **keys: object) -> None:
        name = f"{original}-{re.sub('[^a-z0-9]+', '-', topic.lower())[:_TOPIC_NAME_MAX]}"
        name += f"-{len(by_name)}" if name in by_name else ""
        document = by_name[original].document | {"name": name, "description": description}
        variant = replace(by_name[original], name=name, description=description, document=document).with_steps(steps)
        variant = replace(variant, variant_of=original, template=f"{original}-TOPIC")
        variant = replace(variant, only_output=topic, rejects_dead_letters=topic in dead_letter_topics)
        by_name[name] = variant.with_verify({key.replace("_", "-"): value for key, value in keys.items()})

    kill_steps = by_name[_KILL].document.get("steps", ()) if _KILL in by_name else ()
    if len(topics) > 1 and any(step.get("fail") == "brokers" for step in kill_steps):
        for topic in topics:
            add(_KILL, topic, f"SIGKILL while only writes to {topic} are blocked", _aimed_at_output(kill_steps))
    if _WRITE_ERRORS in by_name:
        for topic in topics:
            description = f"Writes to {topic} fail with an error that is not retried"
            add(_WRITE_ERRORS, topic, description, _rejection_steps(), may_exit=True)
        for topic in dead_letter_topics:
            description = f"Writes to {topic} fail while your input needs dead letters"
            steps = _rejection_steps(is_optional=True)
            add(_WRITE_ERRORS, topic, description, steps, may_exit=True, needs=["dead-letters"])
    if _MALFORMED in by_name:
        for topic in dead_letter_topics:
            description = f"Writes to {topic} fail while an input cannot be parsed"
            add(_MALFORMED, topic, description, _rejection_steps(is_optional=True), may_exit=True, inject="dead-letter")
    if topics:  # otherwise, the original already rejects nothing but dead letters
        originals = (schedule for schedule in schedules if schedule.template in _WITH_DEPENDENCY)
        for schedule, topic in product(originals, dead_letter_topics):
            steps = _aimed_at_output(schedule.document.get("steps", ()))
            add(schedule.name, topic, f"{schedule.description}, only in {topic}", steps)
    return list(by_name.values())[len(schedules) :]


def _aimed_at_output(steps: Sequence[Document]) -> list[Document]:
    return [step | {"topics": ["output"]} if step.get("fail") == "brokers" else step for step in steps]


def _rejection_steps(*, is_optional: bool = False) -> list[Document]:
    """Return the steps that deny the writes to `output`, as a missing ACL does. It may get none if `is_optional`."""
    optional = {"optional": True} if is_optional else {}
    request = {"clients": [SERVICE], "apis": ["Produce"], "topics": ["output"], "error": "TOPIC_AUTHORIZATION_FAILED"}
    timeout = "30s" if is_optional else "90s"
    until_settled = {"when": f"settled({SERVICE})", "timeout": "30m"}
    return [
        {"id": "started", "when": f"working({SERVICE})", "timeout": "10m"},
        {"id": "reject", "after": "started", "fail": "brokers", **request, **optional},
        {"id": "hit", "after": "reject", "when": f"hits({SERVICE}) > 0", "timeout": timeout},
        {"id": OUTAGE, "after": "hit + 8s", "heal": "reject", **optional},
        # An earlier restart would replay the input that the service skips. The wait also lets later inputs get their
        # output, which shows that the restart did not cause a loss.
        {"id": NEXT_COMMIT, "after": f"{OUTAGE} + 5s", **until_settled, "restart": SERVICE, **optional},
    ]
