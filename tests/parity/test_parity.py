"""Sends the same requests to Apache Kafka and Fencepost. Every difference must be in kafka_differences.yaml.

Kafka's responses come from `responses/`. With PARITY=all or PARITY_KAFKA, Kafka runs instead. After a change to a
conversation, --rewrite-pinned runs Kafka and stores its responses.
"""

from __future__ import annotations

import importlib
import os
import re
import time
import zlib
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import zip_longest
from pathlib import Path
from typing import Any

import pytest
import stored_responses
from conversation import CONVERSATIONS, Conversation, Probe, Step
from normal_form import ABSENT, Difference, NormalForm, differences
from tests.parity.kafka_differences import kafka_differences
from two_clusters import RunningCluster

for _cases in sorted(Path(__file__).parent.glob("cases_*.py")):
    importlib.import_module(_cases.stem)

pytestmark = [pytest.mark.live, pytest.mark.thorough]

ALL = os.environ.get("PARITY", "") == "all"
HELD = [each for each in CONVERSATIONS.values() if ALL or each.is_quick]
_CANNOT_CONTINUE = "cannot continue"
_NUMBER = re.compile(r"\d+")
_RUN = int(time.time()) if os.environ.keys() & {"PARITY_KAFKA", "PARITY_FENCEPOST"} else 0
"""Varies the names on an external cluster, which still has the topics and groups of earlier runs."""

_held: set[str] = set()
_seen: set[int] = set()


@pytest.mark.parametrize("held", HELD, ids=[each.name for each in HELD])
def test_kafka_and_fencepost_responses_match(held: Conversation, request: pytest.FixtureRequest) -> None:
    is_storing = request.config.getoption("--rewrite-pinned")
    if ALL or is_storing or "PARITY_KAFKA" in os.environ:
        theirs, ours = _hold_on_both(held, request)
    else:
        theirs, ours = stored_responses.load(held.name), _hold(held, request.getfixturevalue("fencepost"))
    broken_off = [step.name for step, _ in (theirs[-1], ours[-1]) if _CANNOT_CONTINUE in step.name]
    assert len(broken_off) < 2, f"neither cluster completed the conversation: {broken_off}"
    unlisted = [each for each in _compare(held.name, theirs, ours) if not _is_listed(each)]
    _held.add(held.name)
    if unlisted:
        pytest.fail(f"{held.name}\n{_describe(unlisted)}", pytrace=False)
    if is_storing and held.is_quick:
        stored_responses.save(held.name, theirs)


def test_every_listed_difference_is_observed() -> None:
    if _held != set(CONVERSATIONS):
        pytest.skip("some conversations were not held: `make parity` holds all")
    gone = [entry.fencepost for at, entry in enumerate(kafka_differences()) if entry.seen and at not in _seen]
    assert not gone, "kafka_differences.yaml lists what is no longer so:\n" + "\n".join(gone)


def _hold_on_both(held: Conversation, request: pytest.FixtureRequest) -> list[Sequence[tuple[Step, Any]]]:
    get = request.getfixturevalue
    kafka, fencepost = get("clusters_with_acls") if held.uses_acls else (get("kafka"), get("fencepost"))
    if held.breaks and isinstance(kafka, RunningCluster):
        pytest.skip("it kills brokers, and this cluster is external")
    with ThreadPoolExecutor(2) as both:
        return list(both.map(lambda cluster: _hold(held, cluster), (kafka, fencepost)))


def _hold(held: Conversation, cluster: Any) -> Sequence[tuple[Step, Any]]:
    own = f"-{zlib.crc32(held.name.encode(), _RUN):08x}"
    probe = Probe(cluster, own)
    try:
        held.hold(probe)
    except AssertionError as error:
        probe.steps.append(Step(f"{len(probe.steps) + 1} {_CANNOT_CONTINUE}: {error}", "", None))
    finally:
        probe.close_all()
        if held.breaks:
            cluster.restore()
    form = NormalForm({int(address.rpartition(":")[2]): broker for broker, address in cluster.brokers.items()}, own)
    for name, topic_id in probe.topic_ids.items():
        form.learn(topic_id, name)
    return [(step, form.of(step.api, step.reply)) for step in probe.steps]


def _compare(name: str, theirs: Sequence[tuple[Step, Any]], ours: Sequence[tuple[Step, Any]]) -> Iterator[Difference]:
    missing = (Step("the end", "", None), ABSENT)
    for (step, kafka), (other, fencepost) in zip_longest(theirs, ours, fillvalue=missing):
        if step.name != other.name or not step.api:  # different responses led to different requests
            yield Difference(name, step.name, step.api, "the next question", step.name, other.name)
            return
        for path, one, another in differences(kafka, fencepost):
            yield Difference(name, step.name, step.api, path, one, another)


def _describe(found: Sequence[Difference]) -> str:
    """Return one paragraph for each kind of difference. Differences that vary only in numbers are one kind."""
    alike: dict[Sequence[str], list[Difference]] = {}
    for each in found:
        kind = tuple(_NUMBER.sub("#", text) for text in (each.api, each.field, str(each.kafka), str(each.fencepost)))
        alike.setdefault(kind, []).append(each)
    return "\n".join(
        f"  {kind[0].step}{f' and {len(kind) - 1} more' if kind[1:] else ''}: {kind[0].field or 'the reply'}\n"
        f"      kafka      {kind[0].kafka}\n      fencepost  {kind[0].fencepost}"
        for kind in alike.values()
    )


def _is_listed(found: Difference) -> bool:
    for at, entry in enumerate(kafka_differences()):
        if any(
            each.covers(found.conversation, found.api, found.field, found.kafka, found.fencepost) for each in entry.seen
        ):
            _seen.add(at)
            return True
    return False
