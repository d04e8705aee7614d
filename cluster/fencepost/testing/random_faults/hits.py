"""Counts which faults of a simulated test hit something. A test whose faults hit nothing has shown nothing."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from typing import TypedDict

from fencepost.analysis.wording import count
from fencepost.base.plain_text import shown
from fencepost.testing.expectations import Inconclusive, PartialPass, warn
from fencepost.testing.random_faults.argument import FaultChoice, Listed, fault_text
from fencepost.testing.random_faults.exercised import ALWAYS_SHOWN, FAILED_SEND, SEND, SHOWN_IF_ANY
from fencepost.testing.random_faults.player import FaultPlayer
from fencepost.testing.schedules.coverage import Coverage, coverage_lines


class SeedSummary(TypedDict):
    """One seed, as plain data that pytest-xdist can send."""

    hits: list[tuple[str, bool]]
    """The verb of each fault, and whether it hit."""
    exercised: dict[str, int]
    coverage: Coverage


class FaultTally:
    """The faults of one test, over the seeds that this process has run."""

    def __init__(self, choice: FaultChoice) -> None:
        self._choice = choice
        self._hit: list[Listed] = []
        self.lacks_commit_under_load = True
        """Whether that is true of every seed."""
        self.last: SeedSummary | None = None
        self.seeds: dict[int, SeedSummary] = {}

    def add(self, seed: int, player: FaultPlayer) -> SeedSummary:
        """Count one seed."""
        injections = player.injections.values()
        self._hit += [injection.fault for injection in injections if injection.has_hit]
        self.lacks_commit_under_load &= player.lacks_commit_under_load
        hits = [(injection.fault.verb, injection.has_hit) for injection in injections]
        if playback := player.playback:
            hits += [(fault.verb, fault.hits != 0) for fault in playback.faults.values()]
            self._hit += [playback.schedule.name] if playback.has_hit else []
        self.seeds[seed] = SeedSummary(hits=hits, exercised=dict(player.exercised_counts()), coverage=player.coverage())
        return self.seeds[seed]

    def take_last(self) -> SeedSummary | None:
        """Return the seed of the latest test, once."""
        last, self.last = self.last, None
        return last

    @property
    def lacks_failed_send(self) -> bool:
        """Whether the application has sent records, and random faults could have failed one but did not."""
        totals = _totals(self.seeds.values())
        return self._choice.may_fail_sends and totals[SEND] > 0 and not totals[FAILED_SEND]

    def lack_of_hits(self) -> Inconclusive | None:
        """Return the error for random faults of which none has hit, or for a listed fault that has not."""
        seeds = count(len(self.seeds), "seed")
        coverages = [seed["coverage"] for seed in self.seeds.values()]
        if (name := self._choice.schedule) and all(coverage["played"].get(name) != "" for coverage in coverages):
            reason = (coverages[-1]["obstacles"] | coverages[-1]["played"]).get(name)
            reason = reason or "it did not apply at the application's first record. Check its name"
            return Inconclusive(f"In {seeds}, the schedule {name} was never played in full: {reason}.")
        if missed := [fault for fault in self._choice.listed or () if fault not in self._hit]:
            return Inconclusive(
                f"In {seeds}, this fault hit nothing: {', '.join(map(fault_text, missed))}. "
                "Its moment did not come, or it found no target. Correct it, or remove it."
            )
        if self._hit:
            return None
        return Inconclusive(
            f"In {seeds}, no fault hit anything, so the test shows nothing about failures. Faults begin when an "
            "aiokafka client polls, sends or commits. Only a machine of sim.client(...) can be killed, stopped or "
            "paused, and a broker goes down only if the topics have more replicas than min.insync.replicas."
        )


def spared_application(player: FaultPlayer, choice: FaultChoice) -> Inconclusive | None:
    """Return the error for a run whose random faults were all aimed at other machines than the verified group's.

    If the group got faults, but could not crash, this only warns.
    """
    __tracebackhide__ = True
    if choice.listed is not None or not (group := player.group_on_own_machine):
        return None
    place, remedy = f"Group {shown(group)} runs on the test's own machine", "Start it with sim.client(...)."
    if player.has_client_machine:
        return Inconclusive(f"{place}, so the faults were aimed only at the machines of sim.client. {remedy}")
    if choice.may_crash_clients:
        warn(f"{place}, so it was never killed, stopped or paused. {remedy}", PartialPass, stacklevel=1)
    return None


def warn_of_limits(player: FaultPlayer, *, has_checks: bool) -> None:
    """Warn about what a run that passed does not show."""
    __tracebackhide__ = True
    if player.stale_metadata_s:
        text = (
            f"A consumer stalled for {player.stale_metadata_s} s after the faults, because aiokafka retries "
            "ListOffsets on a former leader until its metadata expires. Lower metadata_max_age_ms to shorten that."
        )
        warn(text, PartialPass, stacklevel=1)
    if (playback := player.playback) and playback.stall:
        warn(playback.stall, PartialPass, stacklevel=1)
    elif playback and playback.shortfall and not playback.is_shortfall_expected:
        text = f"The schedule {playback.schedule.name} was incomplete: {playback.shortfall}."
        warn(text, PartialPass, stacklevel=1)
    if player.has_unverified_group and not has_checks:
        text = "The test calls neither sim.verify nor sim.check, so only its own assertions could notice a lost record."
        warn(text, PartialPass, stacklevel=1)


def _totals(seeds: Iterable[SeedSummary]) -> Counter[str]:
    return sum((Counter(seed["exercised"]) for seed in seeds), Counter())


def exercised_text(seeds: Collection[SeedSummary]) -> str:
    """Summarize what happened to the application, such as `20 seeds: 14 kills, 9 failed sends, no failed commit`."""
    totals = _totals(seeds)
    parts = [count(totals[noun], noun) if totals[noun] else f"no {noun}" for noun in ALWAYS_SHOWN]
    parts += [count(totals[noun], noun) for noun in SHOWN_IF_ANY if totals[noun]]
    return f"{count(len(seeds), 'seed')}: {', '.join(parts)}"


def summary_text(seeds: Collection[SeedSummary]) -> str:
    """Add an indented account of the schedules to `exercised_text`."""
    return "\n  ".join([exercised_text(seeds), *coverage_lines([seed["coverage"] for seed in seeds])])


def hits_text(seeds: Sequence[SeedSummary]) -> str:
    """Summarize the faults of some seeds, such as `5 of 6 faults hit in 2 seeds: kill 3, hold 2`."""
    fired = Counter(verb for seed in seeds for verb, _ in seed["hits"])
    hit = Counter(verb for seed in seeds for verb, has_hit in seed["hits"] if has_hit)
    verbs = ", ".join(f"{verb} {hit[verb]} of {number}" for verb, number in fired.most_common())
    return f"{hit.total()} of {count(fired.total(), 'fault')} hit in {count(len(seeds), 'seed')}" + (
        verbs and f": {verbs}"
    )
