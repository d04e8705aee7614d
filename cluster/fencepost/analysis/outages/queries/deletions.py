"""A topic that was deleted for good has no outage. One that is created again was unavailable in between.

A topic that returns only after the final healing, for example because that restarts a consumer, was deleted for good.
"""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.analysis.outages.periods import OutageState, Period


def until_deletion(periods: Iterable[Period], healing_us: int | None) -> list[Period]:
    """Return a partition's outages without the time after its topic was deleted for good.

    A period has a list of reasons, each with its start. One whose last reason is that deletion is cut off there, or is
    dropped if it has no other reason.
    """
    clipped = []
    for period in periods:
        final = _final_reasons(period, healing_us)
        is_deleted = bool(final) and not final[-1][1].nodes  # that is the only reason that names no node
        if not is_deleted:
            clipped.append(period)
            continue
        *earlier, (deleted_us, _) = final
        if earlier:
            clipped.append(Period(period.began_us, deleted_us, reasons=tuple(earlier), recovery="the topic is deleted"))
    return clipped


def _final_reasons(period: Period, healing_us: int | None) -> list[tuple[int, OutageState]]:
    """Return the reasons of an open period, or those until the final healing of one that lasted until then."""
    if period.is_open:
        return list(period.reasons)
    if healing_us is None or period.ended_us < healing_us:
        return []
    return [(since_us, reason) for since_us, reason in period.reasons if since_us < healing_us]
