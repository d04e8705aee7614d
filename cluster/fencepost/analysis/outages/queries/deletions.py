"""A topic that was deleted for good has no outage. One that is created again was unavailable in between."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.analysis.outages.periods import Period


def until_deletion(periods: Iterable[Period]) -> list[Period]:
    """Return a partition's outages without the time after its topic was deleted for good.

    A period has a list of reasons, each with its start. One whose last reason is that deletion is cut off there, or is
    dropped if it has no other reason.
    """
    clipped = []
    for period in periods:
        if not _ends_in_deletion(period):
            clipped.append(period)
            continue
        *earlier, (deleted_us, deletion) = period.reasons
        if earlier:
            clipped.append(Period(period.began_us, deleted_us, reasons=tuple(earlier), recovery=deletion.text))
    return clipped


def _ends_in_deletion(period: Period) -> bool:
    """Whether a period is still open because its topic is deleted. That is the only reason that names no node."""
    if not period.is_open or not period.reasons:
        return False
    _, last_reason = period.reasons[-1]
    return not last_reason.nodes
