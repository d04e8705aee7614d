"""Make the schedules in which only the writes to one topic fail, as variants of the suite's own.

When all writes are rejected, a service that retries its first one never shows how it handles the others.

    leader-loss-TOPIC        A dead-letter topic loses its leader, if some of the user's own input goes there.
    sigkill-writing-TOPIC    The error can be retried, and the service is killed meanwhile.
    write-errors-TOPIC       The error cannot be retried, so it reaches the service's own code at once. A dead-letter
                             topic gets it if some of the user's own input goes there.
    malformed-input-TOPIC    The same for a dead-letter topic, while the service gets a record that it cannot parse.
    NAME-and-writes-TOPIC    The same for a dead-letter topic, while a dependency fails.

A correct service may exit or stop working after such an error, so the last three restart it, as an operator would.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import replace
from itertools import product

from fencepost.scenario.language.document import Document
from fencepost.service.recording.recording import OUTAGE
from fencepost.service.suite.schedules import NEXT_COMMIT, SERVICE, FaultSchedule

_KILL, _WRITE_ERRORS, _MALFORMED = "sigkill-writing", "write-errors", "malformed-input"
_LEADER_LOSS, _LEADER = "leader-loss", "leader(output-0)"
_WITH_DEPENDENCY = ("dependency-and-writes", "sink-and-writes")
_TOPIC_NAME_MAX = 60


def output_schedules(
    schedules: Sequence[FaultSchedule],
    topics: Sequence[str],
    dead_letter_topics: Sequence[str] = (),
    *,
    covers_error_path: bool = True,
) -> list[FaultSchedule]:
    """Return the variants for a service that writes to `topics`.

    Without `covers_error_path`, a dead-letter topic loses no leader.
    """
    # A variant whose name is taken gets the number of schedules before it. Users save those names, so the variants
    # that kill a leader, which came later, must not count.
    by_name = {schedule.name: schedule for schedule in schedules if not schedule.is_for_error_path}
    original_count = len(by_name)

    def add(original: str, topic: str, description: str, steps: list[Document], **keys: object) -> None:
        variant = for_topic(by_name[original], topic, description, by_name).with_steps(steps)
        variant = replace(variant, is_for_error_path=topic in dead_letter_topics)
        by_name[variant.name] = variant.with_verify({key.replace("_", "-"): value for key, value in keys.items()})

    kill_steps = by_name[_KILL].document.get("steps", ()) if _KILL in by_name else ()
    if len(topics) > 1 and any(step.get("fail") == "brokers" for step in kill_steps):
        for topic in topics:
            add(_KILL, topic, f"SIGKILL while only writes to {topic} are blocked", _aimed_at_output(kill_steps))
    dead_letter_steps = _rejection_steps(is_optional=True)
    if _WRITE_ERRORS in by_name:
        for topic in topics:
            description = f"Writes to {topic} fail with an error that is not retried"
            add(_WRITE_ERRORS, topic, description, _rejection_steps(), may_exit=True)
        for topic in dead_letter_topics:
            description = f"Writes to {topic} fail while your input needs dead letters"
            add(_WRITE_ERRORS, topic, description, dead_letter_steps, may_exit=True, needs=["dead-letters"])
    if _MALFORMED in by_name:
        for topic in dead_letter_topics:
            description = f"Writes to {topic} fail while an input cannot be parsed"
            add(_MALFORMED, topic, description, dead_letter_steps, may_exit=True, inject="dead-letter")
    if topics:  # otherwise, the original already rejects nothing but dead letters
        originals = (schedule for schedule in schedules if schedule.template in _WITH_DEPENDENCY)
        for schedule, topic in product(originals, dead_letter_topics):
            steps = _aimed_at_output(schedule.document.get("steps", ()))
            add(schedule.name, topic, f"{schedule.description}, only in {topic}", steps)
    if _LEADER_LOSS in by_name and covers_error_path:
        for topic in dead_letter_topics:
            description = f"Replication stalls, then the leader of {topic} is killed"
            steps = _stalled_until_failover(by_name[_LEADER_LOSS].document.get("steps", ()))
            add(_LEADER_LOSS, topic, description, steps, needs=["dead-letters"], needs_weak_acks="output")
    return list(by_name.values())[original_count:]


def for_topic(original: FaultSchedule, topic: str, description: str, taken: Collection[str]) -> FaultSchedule:
    """Return a variant in which `output` stands for one topic. Its name is none of those `taken`."""
    name = f"{original.name}-{re.sub('[^a-z0-9]+', '-', topic.lower())[:_TOPIC_NAME_MAX]}"
    name += f"-{len(taken)}" if name in taken else ""
    document = original.document | {"name": name, "description": description}
    variant = replace(original, name=name, description=description, document=document, only_output=topic)
    return replace(variant, variant_of=original.name, template=f"{original.template or original.name}-TOPIC")


def _aimed_at_output(steps: Sequence[Document]) -> list[Document]:
    return [step | {"topics": ["output"]} if step.get("fail") == "brokers" else step for step in steps]


def _stalled_until_failover(steps: Sequence[Document]) -> list[Document]:
    """Heal the stall only after the election, because a held response could still replicate the only dead letter."""
    if not any(step.get("kill") == _LEADER for step in steps):
        return list(steps)
    until_failover = {"when": f"{_LEADER} != $killed", "timeout": "90s"}
    named = [step | {"as": "killed"} if step.get("kill") == _LEADER else step for step in steps]
    return [step | until_failover if step.get("heal") == "stall" else step for step in named]


def _rejection_steps(*, is_optional: bool = False) -> list[Document]:
    """Return the steps that deny the writes to `output`, as a missing ACL does. It may get none if `is_optional`."""
    optional = {"optional": True} if is_optional else {}
    request = {"clients": [SERVICE], "apis": ["Produce"], "topics": ["output"], "error": "TOPIC_AUTHORIZATION_FAILED"}
    timeout = "30s" if is_optional else "90s"
    until_settled = {"when": f"settled({SERVICE})", "timeout": "30m"}
    until_given_up = {"when": f"gave-up({SERVICE})", "timeout": "30m"}
    return [
        {"id": "started", "when": f"working({SERVICE})", "timeout": "10m"},
        {"id": "reject", "after": "started", "fail": "brokers", **request, **optional},
        {"id": "hit", "after": "reject", "when": f"hits({SERVICE}) > 0", "timeout": timeout},
        {"id": OUTAGE, "after": "hit + 8s", **until_given_up, "heal": "reject", **optional},
        # An earlier restart would replay the input that the service skips. The wait also lets later inputs get their
        # output, which shows that the restart did not cause a loss.
        {"id": NEXT_COMMIT, "after": f"{OUTAGE} + 5s", **until_settled, "restart": SERVICE, **optional},
    ]
