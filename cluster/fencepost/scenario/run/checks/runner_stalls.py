"""Notices when the runner's own process stalls, and finds the outcomes that this may have changed.

The built-in clients and the steps share the runner's event loop. While it stalls, records wait and faults outlast their
time, through no fault of the cluster. Nothing is sent either, so an outage can go unseen.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from math import inf

from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.report import CheckResult, Verdict
from fencepost.analysis.report.remarks import Remark
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.conditions.expressions import Scope
from fencepost.scenario.language.planning.plan import PlannedCheck

_TICK_US = 50_000
_NOTICED_US = 200_000
"""A busy machine causes such stalls. Unless one is as long as an outage, it is only mentioned beside a failure."""

_LONG_US = 5 * US_PER_SECOND
"""A stall this long during the faults can hide a failover, so the run cannot pass."""

_TIMED_CHECKS = ("recovered", "clients-recover")
_RECORD_TOTALS = ("lost", "duplicates")


@dataclass(frozen=True, slots=True)
class RunnerStall:
    """A period in which a due timer of the runner did not fire."""

    began_us: int
    length_us: int


@contextmanager
def recording_stalls(stalls: list[RunnerStall], now_us: Callable[[], int]) -> Iterator[None]:
    """Add the stalls of the running event loop to a list."""
    loop, due_us = asyncio.get_running_loop(), now_us()
    timer: asyncio.TimerHandle

    def tick() -> None:
        nonlocal due_us, timer
        if (late_us := now_us() - due_us) >= _NOTICED_US:
            stalls.append(RunnerStall(due_us, late_us))
        due_us, timer = now_us() + _TICK_US, loop.call_later(_TICK_US / US_PER_SECOND, tick)

    timer = loop.call_later(0, tick)
    try:
        yield
    finally:
        timer.cancel()


@dataclass(frozen=True, slots=True)
class RunnerStalls:
    """The stalls of one run while its clients ran. The faults began at `zero_us`."""

    noticed: Sequence[RunnerStall] = ()
    zero_us: int = 0

    @classmethod
    def of(cls, recorded: Sequence[RunnerStall], phases: Mapping[str, int], *, is_read_back: bool) -> RunnerStalls:
        """Reading the records back keeps the runner busy, but the clients have finished by then."""
        since_us, until_us = phases["faults"], phases["read-back"] if is_read_back else inf
        return cls(
            [own for own in recorded if since_us < own.began_us + own.length_us and own.began_us < until_us], since_us
        )

    @property
    def long(self) -> list[RunnerStall]:
        """Those that are as long as an outage."""
        return [stall for stall in self.noticed if stall.length_us >= OUTAGE_US]

    def overlap(self, began_us: int, ended_us: int) -> bool:
        """Whether a long one falls into a period."""
        return any(stall.began_us < ended_us and began_us < stall.began_us + stall.length_us for stall in self.long)

    @property
    def text(self) -> str:
        """A description of the long ones, or else of all."""
        stalls = self.long or self.noticed
        longest = max(stalls, key=lambda stall: stall.length_us)
        began_s = max(0, longest.began_us - self.zero_us) / US_PER_SECOND
        text = f"the runner itself stalled for {longest.length_us / US_PER_SECOND:.1f} s at {began_s:.1f}s"
        total_s = sum(stall.length_us for stall in stalls) / US_PER_SECOND
        return f"{text}, and for {total_s:.1f} s in all" if len(stalls) > 1 else text

    def checks(self, heal_us: int) -> list[CheckResult]:
        """Return the check `runner`, if a stall may have hidden a failover."""
        if not any(stall.length_us >= _LONG_US and stall.began_us < heal_us for stall in self.noticed):
            return []
        return [CheckResult("runner", "always", "the clients and steps ran on time", "unknown", "holds", self.text)]

    def remarks(self, verdict: Verdict) -> list[Remark]:
        """Return a warning. Short stalls get one only beside a failure."""
        if not self.long and not (self.noticed and verdict == "different"):
            return []
        warning = (
            f"{self.text}. Its clients and steps did not run then, so waits and timeouts include time that the cluster "
            "did not cause. Run it again on a machine with less load"
        )
        return [Remark("unobserved", warning)]


def may_have_changed(
    result: CheckResult, check: PlannedCheck | None, scope: Scope, stalls: Sequence[RunnerStall]
) -> bool:
    """Whether a check might have had another outcome without the stalls. A lost or repeated record is always real.

    A limit on waits is in doubt if a wait is within the stalls' total of it: after a stall of 2 s, a limit of 5 s is in
    doubt with a wait of 6 s, but not of 9 s. Any other condition, and a check of recovery, is in doubt only if its
    outcome was unexpected. A violation from before all stalls stands.
    """
    violated_us = scope.began_us + result.sightings[0].at_s * US_PER_SECOND if result.sightings else inf
    is_decided_earlier = all(violated_us < stall.began_us for stall in stalls)
    if is_decided_earlier:
        return False
    if check is None or check.expression is None:
        is_timed = (check.invariant if check else result.id) in _TIMED_CHECKS
        return is_timed and not result.is_as_expected
    condition = check.expression
    if all(term.text in _RECORD_TOTALS for term in condition.terms):
        return False
    only_limits_waits = len(condition.waits) == len(condition.terms) and condition.constants
    if not only_limits_waits:
        return not result.is_as_expected
    stalled_ms = sum(stall.length_us + _TICK_US for stall in stalls) / 1000
    pairs = [(wait(scope), limit(scope)) for wait in condition.waits for limit in condition.constants]
    return not all(
        isinstance(wait_ms, int | float) and isinstance(limit_ms, int | float) and abs(wait_ms - limit_ms) > stalled_ms
        for wait_ms, limit_ms in pairs
    )
