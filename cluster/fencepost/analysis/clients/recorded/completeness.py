"""Decides whether the histories of a group on real brokers have all of its polls, by what brokers sent to it.

A member may be unwatched. So the histories are used only if their consumers polled every record that was reported as
processed, and polled or moved past every record that the group fetched and committed. A partition from which they
polled nothing is checked by its requests.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from fencepost.analysis.clients.cursor import ReadCursor
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.clients.recorded.polls import Work
from fencepost.analysis.clients.recorded.run import RecordedRun
from fencepost.analysis.clients.remedies import how_to_report
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.timeline import Leadership
from fencepost.base.plain_text import shown


def has_every_poll(run: RecordedRun, recorded: ReadCursor, observed: ReadCursor, reports: Sequence[Work]) -> bool:
    """Whether a group's recorded calls (the `recorded` cursor) account for all the fetches that brokers `observed`.

    They do not if a record was fetched and committed, and is in no member's calls. It was either skipped, or polled by
    a member that is not watched. Without `reports` of processing, nothing tells which, so this also makes the check for
    skips inconclusive.

    Nor do they if a record was fetched twice and has more reports than polls, because an unwatched member may have
    polled it too.
    """
    offset = _first_unpolled(run.ledger, recorded, observed)
    if offset is not None and not reports:
        reason = (
            f"group {shown(observed.group)} committed past {observed.key}@{offset}, which no watched consumer "
            f"polled. It was skipped, unless another member had it. To decide it, {how_to_report(observed.group)}"
        )
        inconclusive = InconclusiveReason(
            reason, topic=observed.key.topic, clients=tuple(observed.clients), group=observed.group
        )
        run.add_inconclusive("group-skip", inconclusive)
    return offset is None and not _lacks_second_poll(observed, reports)


def _first_unpolled(ledger: Ledger, recorded: ReadCursor, observed: ReadCursor) -> int | None:
    """Return a record that a group fetched and committed, and that its histories neither polled nor jumped over.

    `observed` has what brokers sent to the group, and `recorded` what its consumers' own histories of calls show.
    Offsets that a poll need not have returned are left out: compacted and aborted records, and markers.
    """
    # Resuming at a committed offset explains no gap, because an unwatched member may have committed it.
    jumps = (change for change in recorded.changes if change.cause not in ("committed-offset", "unknown"))
    jumped_over = Ranges(*(range(max(0, change.previous), change.offset) for change in jumps))
    explained = jumped_over | observed.fetched_compacted
    for polled in recorded.delivered.values():
        explained |= polled

    committed = max((commit.offset for commit in observed.commits.since_mark), default=0)
    for log in ledger.timeline.logs[observed.key]:
        for appender in log.leaders:
            fetched = observed.delivered.get(appender, Ranges()).below(committed)
            for offsets in fetched - explained - _once_aborted(ledger, appender):
                if records := ledger.writes.consumable(log, appender, offsets):
                    return records.first
    return None


def _once_aborted(ledger: Ledger, appender: Leadership) -> Ranges:
    """Return the records whose first marker was an abort. If that is lost, the next marker can commit them."""
    markers = ((batch, ledger.transactions.marker(batch)) for batch in ledger.writes.transactional(appender))
    return Ranges(*(batch.offsets for batch, marker in markers if marker and not marker.event.is_commit))


def _lacks_second_poll(observed: ReadCursor, reports: Sequence[Work]) -> bool:
    """Whether a record that was fetched twice has more reports than polls. An unwatched member may have polled it."""
    fetched_again = Ranges(*(run.offsets for run in observed.redeliveries))
    counts = Counter(work.delivery for work in reports)
    return any(count > 1 and delivery.offset in fetched_again for delivery, count in counts.items())
