"""A partition has no outage while its topic is deleted. Clients that still use it have outages of their own."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import groupby

from fencepost.analysis.outages.periods import Period, Reason


def while_topic_exists(periods: Iterable[Period]) -> list[Period]:
    """Return a partition's periods without the times in which its topic was deleted."""
    found = []
    for period in periods:
        if not any(_is_deletion(reason) for _, reason in period.reasons):
            found.append(period)
            continue
        stretches = [tuple(reasons) for _, reasons in groupby(period.reasons, lambda timed: _is_deletion(timed[1]))]
        for reasons, following in zip(stretches, [*stretches[1:], None], strict=True):
            began_us, first_reason = reasons[0]
            if _is_deletion(first_reason):
                continue
            if following is None:
                found.append(
                    Period(began_us, period.ended_us, period.is_open, reasons=reasons, recovery=period.recovery)
                )
            else:
                deleted_us, deletion = following[0]
                found.append(Period(began_us, deleted_us, reasons=reasons, recovery=deletion.text))
    return found


def _is_deletion(reason: Reason) -> bool:
    """Every other reason for a partition's state names the nodes that are missing."""
    return not reason.nodes
