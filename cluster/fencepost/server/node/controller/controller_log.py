"""Writes the active controller's committed decisions to its log: broker registrations, fencing and leader changes."""

from __future__ import annotations

import logging

from fencepost.server.metadata import MetadataDelta, PartitionState
from fencepost.server.metadata.delta import broker_transitions

_SEPARATE_LINES_MAX = 100
"""For a topic with more partitions than this, identical changes are logged on one line."""
_NAMES_LENGTH_MAX = 500

_logger = logging.getLogger(__name__)


def log_changes(delta: MetadataDelta) -> None:
    """Log one committed batch of metadata."""
    if not _logger.isEnabledFor(logging.INFO):
        return
    before, after = delta.image_before, delta.image_after
    for broker_id in delta.changed_brokers:
        for state in broker_transitions(before.brokers.get(broker_id), after.brokers.get(broker_id)):
            _logger.info("broker %d is %s", broker_id, state.replace("-", " "))
    for topic in delta.deleted_topics:
        _logger.info("deleted topic %s", topic.name)
    by_change: dict[tuple[PartitionState, PartitionState], list[str]] = {}
    for key, new in delta.changed_partitions:
        old = before.partition(key)
        count = len(after.topics[key.topic].partitions)
        if old is None:
            if key.partition == count - 1:
                _logger.info("topic %s has %d partition(s)", key.topic, count)
        elif count <= _SEPARATE_LINES_MAX:
            _log_partitions(str(key), old, new)
        else:
            by_change.setdefault((old, new), []).append(str(key))
    for (old, new), names in by_change.items():
        per_line = _NAMES_LENGTH_MAX // len(names[-1])
        for first in range(0, len(names), per_line):
            _log_partitions(", ".join(names[first : first + per_line]), old, new)


def _log_partitions(names: str, old: PartitionState, new: PartitionState) -> None:
    if old.leader != new.leader:
        leaders = [state.leader if state.has_leader else "none" for state in (old, new)]
        text = "%s: leader %s -> %s, leader epoch %d, ISR %s -> %s"
        _logger.info(text, names, *leaders, new.leader_epoch, list(old.isr), list(new.isr))
    elif old.isr != new.isr:
        _logger.info("%s: ISR %s -> %s", names, list(old.isr), list(new.isr))
