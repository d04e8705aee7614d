"""A fault that did not last as long as its step stated."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from fencepost.base.limits import LONG_SIMULATION_S

RUN_ENDED = ", because the run's duration was over"
TEST_ENDED = ", because the test ended"

_EARLY_US = 100_000
"""A fault may end this much early, or a tenth of its duration if that is less, because steps fire a little late."""


@dataclass(frozen=True, slots=True)
class FaultDuration:
    """Two are equal if they differ only in what was measured, as those of two seeds may."""

    step: str
    key: str
    """The key that states the duration: `for`, or `down` of a crash loop or a roll."""
    stated_s: float
    cause: str
    """A clause that begins with a comma, or an empty string."""
    is_cut_short: bool
    is_occasional: bool
    """Whether another firing of a repeated step lasted as stated."""
    is_tried: bool
    """Whether the run has tested the stated duration all the same."""
    lasted_s: tuple[float, ...] = field(compare=False)

    @property
    def path(self) -> str:
        """The setting, in the syntax of `--set`."""
        return f"steps/{self.step}/{self.key}"

    @property
    def sentence(self) -> str:
        """The warning, such as `step down lasted only 8s instead of 30s`."""
        lengths = " to ".join(dict.fromkeys(map(_seconds, (min(self.lasted_s), max(self.lasted_s)))))
        subject = f"{'a firing of ' if self.is_occasional else ''}step {self.step}"
        verb = "lasted" if self.key == "for" else "kept a process down for"
        only = "only " if self.is_cut_short else ""
        needs_skip = self.cause in (RUN_ENDED, TEST_ENDED) and self.stated_s >= LONG_SIMULATION_S
        advice = ". To let data expire meanwhile, use the simulator's step skip-time" if needs_skip else ""
        return f"{subject} {verb} {only}{lengths} instead of {self.stated_s:.10g}s{self.cause}{advice}"


def shortest_as_stated_us(stated_us: int) -> int:
    """Return the shortest duration that counts as the stated one."""
    return stated_us - min(_EARLY_US, stated_us // 10)


def is_among(path: str, settings: Iterable[str]) -> bool:
    """Whether one of some settings is a path, contains it or is a part of it."""
    return any(f"{path}/".startswith(f"{other}/") or other.startswith(f"{path}/") for other in settings)


def _seconds(time_s: float) -> str:
    return f"{round(time_s, 1 if time_s >= 1 else 3):.10g}s"
