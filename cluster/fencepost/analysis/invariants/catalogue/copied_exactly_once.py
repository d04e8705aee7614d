"""copied-exactly-once: a copier copies every acknowledged record exactly once.

Each output topic needs one copy of every record of its input topics, or two of a record that its producer stored twice.
If the input is itself a copy, a copier that reads uncommitted records also copies the aborted attempts to make it.
"""

from __future__ import annotations

from fencepost.analysis.clients.copy_names import original_name
from fencepost.analysis.invariants.catalogue.copied_at_least_once import CopiedAtLeastOnce
from fencepost.analysis.invariants.invariant import Violation
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import RecordAcknowledged


class CopiedExactlyOnce(CopiedAtLeastOnce):
    """Every record of a topic that is copied has one copy in each output topic."""

    name = "copied-exactly-once"

    def at_end(self, evidence: Evidence) -> None:
        """Also report each copy of an aborted attempt, if the attempt that replaced it has one too."""
        super().at_end(evidence)
        for (attempt, output), copies in self._copies.items():
            is_kept = attempt in self._acknowledged or attempt in self._times_read_back
            if not copies or is_kept or (origin := original_name(attempt)) is None:
                continue
            kept = self._copies.get((origin, self._topics.get(attempt, "")), ())
            if counterparts := [one for _, each in kept for _, one in self._copies.get((each.value, output), ())]:
                time_us, copy = copies[0]
                message = f"{origin} reached {output} twice: as {counterparts[0].value} and as {copy.value}"
                message += f", because {attempt} was copied although it was not committed"
                partition = TopicPartition(copy.topic, copy.partition)
                self.violated(Violation(time_us, message, partition, copy.offset, copy.value))

    def _check(self, time_us: int, original: RecordAcknowledged, output: str) -> None:
        """Also report each copy too many."""
        super()._check(time_us, original, output)
        name = original.value
        copies = self._copies.get((name, output), [])
        expected_count = max(1, self._times_read_back[name])  # an original that was stored twice is copied twice
        for again_us, copy in copies[expected_count:]:
            partition = TopicPartition(copy.topic, copy.partition)
            _, first_copy = copies[0]
            message = f"{name} was copied twice: as {first_copy.value} and as {copy.value}"
            if copy.value == first_copy.value:
                message = f"the copy of {name} was stored twice, as {copy.value}"
            self.violated(Violation(again_us, message, partition, copy.offset, copy.value))
