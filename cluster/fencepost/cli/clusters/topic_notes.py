"""The sentences below the table of `fencepost topic describe`: the headlines of the partitions that have a problem."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any

import msgspec

from fencepost.analysis.views.headline.partition_text import partition_headline, with_subject
from fencepost.analysis.views.headline.status import Condition, PartitionStatus
from fencepost.analysis.views.headline.topic_text import earlier_loss
from fencepost.analysis.wording import count
from fencepost.base.ids import is_internal_partition
from fencepost.base.plain_text import shown
from fencepost.lab.supervisor.client import send_command
from fencepost.ui.live.clock import time_of_day

_NOTES_MAX = 5
_NOTE_LENGTH_MAX = 600


def topic_notes(cluster: str, rows: list[dict[str, Any]]) -> Iterator[str]:
    """Yield the worst problems of these rows of `topic-describe`, a count of the others, and any earlier loss."""
    traced, origin_s = _traced_statuses(cluster)
    statuses = [traced.get(status.partition, status) for status in map(_reported_status, rows)]
    troubled = [status for status in statuses if status.condition != Condition.HEALTHY]
    troubled.sort(key=lambda status: (is_internal_partition(status.partition), status.condition))
    for status in troubled[:_NOTES_MAX]:
        yield shown(with_subject(partition_headline(status).text, status.partition), _NOTE_LENGTH_MAX)
    if len(troubled) > _NOTES_MAX:
        yield f"Also affected: {count(len(troubled) - _NOTES_MAX, 'more partition')}."
    if loss := earlier_loss(statuses, partial(time_of_day, origin_s)):
        yield loss


def _traced_statuses(cluster: str) -> tuple[dict[str, PartitionStatus], float]:
    """Return the statuses that the supervisor measures during an experiment, and their time zero."""
    traced = send_command(cluster, "partition-statuses")
    statuses = msgspec.convert(traced["statuses"], list[PartitionStatus])
    return {status.partition: status for status in statuses}, traced["origin_s"]


def _reported_status(row: dict[str, Any]) -> PartitionStatus:
    """Return what one response of each node shows. Only the leader reports the minimum ISR."""
    return PartitionStatus(
        partition=f"{row['topic']}-{row['partition']}",
        leader=row["leader"],
        replicas=[replica["node"] for replica in row["replicas"]],
        isr=row["isr"],
        elr=row["elr"],
        min_isr=row.get("min_isr") or 0,
        unobserved=[replica["node"] for replica in row["replicas"] if replica["role"] is None],
    )
