"""What a run did not cover, or did otherwise than stated.

Every output shows all of a result's remarks, except for the kinds that it names here. A new kind therefore appears
everywhere.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable
from dataclasses import dataclass, replace
from typing import Literal

from fencepost.analysis.report.fault_duration import FaultDuration

Kind = Literal[
    "finding",  # a goal is met, but the application did something that its author may not intend
    "ignored",  # a stated config, key or release had no effect
    "unfired",  # a step did not fire, or was rejected
    "missed",  # an optional step hit nothing
    "duration",  # a fault was shorter or much longer than stated
    "repeats",  # a step fired less often than stated
    "overlap",  # a roll stopped a broker before the previous one was back
    "untried",  # the run never reached a setting
    "unrecovered",  # the run does not show that a client or a node recovers
    "unobserved",  # a part of the run was not observed, or not exactly
    "throughput",  # a producer's own settings limit its throughput
    "unprotected",  # a config cannot give the protection that it suggests
    "preset",  # Fencepost changed a default of Kafka's
    "difference",  # Kafka may have behaved differently
]

NOT_IN_TEXT: frozenset[Kind] = frozenset({"untried"})
"""An unreached limit matters only if `--set` or `--vary` changed it. The run is then inconclusive, and says why."""

NOT_IN_EXPLORE: frozenset[Kind] = NOT_IN_TEXT.union(
    ("unfired", "missed", "duration", "repeats", "overlap", "throughput")
)
"""It draws its own steps, and shows no figures."""

NOT_IN_WHY: frozenset[Kind] = NOT_IN_TEXT | {"throughput"}
"""The row of a change compares only harm."""

NOT_IN_TESTS: frozenset[Kind] = NOT_IN_TEXT | {"unfired", "missed", "overlap", "unprotected", "preset", "difference"}
"""A suite can make warnings errors, so a pass warns only if it shows less than the test stated.

A required step without effect does not pass, and an overlap only makes a fault worse.
"""


@dataclass(frozen=True, slots=True)
class Remark:
    """`subject` is the step, client or key that the text is about, if there is one."""

    kind: Kind
    text: str
    subject: str = ""
    untried: str = ""
    """The path of a setting that the run therefore did not test, in the syntax of `--set`."""
    duration: FaultDuration | None = None

    @classmethod
    def of_duration(cls, duration: FaultDuration) -> Remark:
        """Describe a fault that did not last as stated."""
        return cls("duration", duration.sentence, duration.step, "" if duration.is_tried else duration.path, duration)

    @property
    def key(self) -> Hashable:
        """What stays the same in another run, where times and counts may differ."""
        return self.kind, self.duration or self.subject or self.text

    @property
    def limits_the_pass(self) -> bool:
        """Whether pytest and JUnit warn about it."""
        return self.kind not in NOT_IN_TESTS


def remarks_of(kind: Kind, texts: Iterable[str]) -> list[Remark]:
    """Return a remark for each text."""
    return [Remark(kind, text) for text in texts]


def sentences(remarks: Iterable[Remark], omit: Collection[Kind] = NOT_IN_TEXT) -> list[str]:
    """Return the sentences of one run."""
    return [remark.text for remark in remarks if remark.kind not in omit]


def merged_sentences(remarks: Iterable[Remark], omit: Collection[Kind] = NOT_IN_TEXT) -> dict[Hashable, str]:
    """Return one sentence for each `key` among the remarks of several runs."""
    by_key: defaultdict[Hashable, list[Remark]] = defaultdict(list)
    for remark in remarks:
        if remark.kind not in omit:
            by_key[remark.key].append(remark)
    return {key: _merged(alike) for key, alike in by_key.items()}


def _merged(alike: list[Remark]) -> str:
    first = alike[0]
    if first.duration is not None:
        lasted_s = tuple(time_s for remark in alike if remark.duration for time_s in remark.duration.lasted_s)
        return replace(first.duration, lasted_s=lasted_s).sentence
    if all(remark.text == first.text for remark in alike):
        return first.text.removesuffix(".")
    return f"for example: {first.text.removesuffix('.')}"
