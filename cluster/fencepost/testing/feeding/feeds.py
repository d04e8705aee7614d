"""The feeds of one simulated run."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from random import Random

from fencepost.analysis.wording import count
from fencepost.base.plain_text import shown
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario import Lab
from fencepost.testing.feeding.feed import Feed
from fencepost.testing.feeding.records import GivenRecord, read_records
from fencepost.testing.work.tracker import WorkTracker


class Feeds:
    """Each topic has at most one unfinished feed, so its records keep their order. Use it on the lab's machine."""

    def __init__(self, lab: Lab, work: WorkTracker, seed: int, *, has_faults: bool) -> None:
        self._lab, self._work, self._seed, self._has_faults = lab, work, seed, has_faults
        self._unfinished: dict[str, Feed] = {}
        self.was_used = False

    async def start(self, topic: str, given: Iterable[GivenRecord]) -> None:
        """Write the backlog, and start the traffic. Raises TypeError or ValueError."""
        __tracebackhide__ = True
        topics = [key.topic for key in self._lab.partitions]
        if topic not in topics:
            name = f"{shown(str(topic))}{did_you_mean(str(topic), sorted(set(topics)))}"
            raise ValueError(f"sim.feed needs a topic from topics={{...}} or sim.create_topic, not {name}")
        if topic in self._unfinished:
            raise ValueError(f"sim.feed is still writing to {topic}. Pass all records of a topic in one call.")
        records = read_records(given, topics.count(topic))
        rng = Random(f"{self._seed}/input/{topic}")
        feed = self._unfinished[topic] = Feed(self._lab, self._work, topic, records, rng, has_faults=self._has_faults)
        self.was_used = True
        await feed.backlog

    @property
    def topics(self) -> list[str]:
        """The topics whose feed is unfinished."""
        return list(self._unfinished)

    @property
    def is_starting(self) -> bool:
        """Whether faults must still wait for a new group's first commits."""
        return any(feed.is_starting for feed in self._unfinished.values())

    def hold(self) -> bool:
        """Send traffic only through `supply` until `release`. Return whether there is a feed."""
        for feed in self._unfinished.values():
            feed.own_pace.clear()
        return bool(self._unfinished)

    def supply(self, share: float, at_least: int) -> bool:
        """Send a share of each feed's remaining traffic now, and return whether that is any record."""
        return sum(feed.supply(share, at_least) for feed in self._unfinished.values()) > 0

    def end_with_gaps(self) -> None:
        """Leave a gap after the last record of each partition."""
        for feed in self._unfinished.values():
            feed.end_with_gaps()

    async def leave_gaps(self) -> bool:
        """Leave gaps in the offsets of each feed, and return whether there is any."""
        return any(await asyncio.gather(*(feed.leave_gaps() for feed in self._unfinished.values())))

    async def spread_over(self, duration_s: float) -> bool:
        """Send each feed's traffic at even intervals, and return whether there was any."""
        return any(await asyncio.gather(*(feed.spread_over(duration_s) for feed in self._unfinished.values())))

    @property
    def is_supplying(self) -> bool:
        """Whether records of `supply` are not yet acknowledged."""
        return not all(task.done() for feed in self._unfinished.values() for task in feed.supplies)

    def release(self) -> None:
        """Let the feeds continue at their own pace."""
        for feed in self._unfinished.values():
            feed.own_pace.set()

    async def await_traffic(self) -> None:
        """Wait until only the records that follow the faults are left."""
        for feed in list(self._unfinished.values()):
            await feed.traffic

    async def finish(self) -> None:
        """Send the last records."""
        await asyncio.gather(*(feed.finish() for feed in self._unfinished.values()))
        self._unfinished.clear()

    def close(self) -> str:
        """Stop sending, because the test has ended. Return a description of the unsent records, if there are any."""
        for feed in self._unfinished.values():
            feed.close()
        unsent = sum(len(feed.unsent) for feed in self._unfinished.values())
        if not unsent:
            return ""
        return (
            f"The test ended before sim.feed had sent its last {count(unsent, 'record')}. "
            "`await sim.verify(...)` sends them, and so does `await sim.finish_input()`."
        )
