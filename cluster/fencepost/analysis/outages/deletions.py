"""A topic that was deleted for good has no outage. One that is created again was unavailable in between."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.analysis.outages.periods import Period


def until_deletion(periods: Iterable[Period]) -> list[Period]:
    """Return a partition's periods, which end with the deletion of its topic if that was final."""
    found = []
    for period in periods:
        if not _ends_in_deletion(period):
            found.append(period)
            continue
        *earlier, (deleted_us, deletion) = period.reasons
        if earlier:
            found.append(Period(period.began_us, deleted_us, reasons=tuple(earlier), recovery=deletion.text))
    return found


def _ends_in_deletion(period: Period) -> bool:
    """Every other reason for a partition's state names the nodes that are missing."""
    return period.is_open and bool(period.reasons) and not period.reasons[-1][1].nodes
