"""Reports which schedules the seeds of a test played, and why they did not play the others."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import TypedDict

from fencepost.analysis.wording import count, listed
from fencepost.service.verdict.unreturned_errors import unreturned_sentences
from fencepost.testing.schedules.selection import LONG_SCHEDULES


class Coverage(TypedDict):
    """One seed, as plain data that pytest-xdist can send. The keys are names of schedules."""

    played: dict[str, str]
    """The seed's own schedule, if it has one, and why it was incomplete."""
    seeds: dict[str, int]
    """The seed of each schedule that was known to apply when this seed chose."""
    obstacles: dict[str, str]
    """Why each schedule cannot run, as known at the end. Empty for one that can."""
    optional: list[str]
    """The schedules that may have nothing to hit. Only the summary says if they are omitted."""
    unchecked: list[str]
    """What the seed's schedule did not try, because a limit ended a wait."""
    unreturned: dict[str, tuple[str, ...]]
    """By API, the retriable errors that the seed's schedule did not return."""
    withholds_errors: bool


def omission_warnings(coverage: Coverage, seed_count: int) -> Iterator[str]:
    """Name the schedules that apply, and that none of the test's seeds plays."""
    seeds, optional = coverage["seeds"], set(coverage["optional"])
    omitted = [name for name, seed in seeds.items() if seed > seed_count]
    if set(omitted) - LONG_SCHEDULES - optional:  # these take spare seeds, and the summary says if there were none
        yield (
            f"With {count(seed_count, 'seed')}, these schedules were omitted: {listed(omitted)}. "
            f"They need seeds={max(seeds.values())}, and further seeds draw random faults."
        )
    applicable = (name for name, reason in coverage["obstacles"].items() if not reason)
    if late := [name for name in applicable if name not in seeds and name not in optional]:
        yield (
            f"These schedules were omitted, because what they need appeared only after the application's first record: "
            f"{listed(late)}. Send the input with sim.feed, and call verify right after starting the application."
        )


def coverage_lines(seeds: Collection[Coverage]) -> Iterator[str]:
    """Yield a summary of a test's schedules: how many played in full, why others did not, and the errors not tried."""
    played = {name: shortfall for seed in seeds for name, shortfall in seed["played"].items()}
    others = {name: reason for seed in seeds for name, reason in seed["obstacles"].items() if name not in played}
    if played or others:
        complete = sum(not shortfall for shortfall in played.values())
        yield f"{complete} of {count(len(played) + len(others), 'schedule')} played in full"
    yield from _by_reason("incomplete", played)
    if omitted := [name for name, reason in others.items() if not reason]:
        yield f"omitted: {', '.join(omitted)}"
    yield from _by_reason("cannot run", others)
    yield from dict.fromkeys(f"Not checked: {text}." for seed in seeds for text in seed["unchecked"])
    unreturned = {api: errors for seed in seeds for api, errors in seed["unreturned"].items()}
    yield from unreturned_sentences(unreturned, withholds=all(seed["withholds_errors"] for seed in seeds))


def _by_reason(label: str, reasons: Mapping[str, str]) -> Iterator[str]:
    for reason in filter(None, dict.fromkeys(reasons.values())):
        yield f"{label}: {', '.join(name for name in reasons if reasons[name] == reason)} ({reason})"
