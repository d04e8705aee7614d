"""The name, unit, subject and definition of each figure. docs/reference/figures.md has the same table."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from fencepost.analysis.outages.amount import AT_LEAST, Amount
from fencepost.analysis.outages.outage import duration_text
from fencepost.base.plain_text import shown

AT_LEAST_LEGEND = f"{AT_LEAST} marks a lower bound: the wait was not over when the run ended."

SHARE_MIN = 0.1
_TIME_MIN = {"s": 0.1, "ms": 2.0}
"""Smaller differences are none. The seeds of a simulation can agree to the millisecond, so their spread is no floor."""

_RATIOS = ("records/s", "bytes/s", "records/batch", "number")
_OF_ROLE = {"producer": "write", "reader": "read"}


@dataclass(frozen=True, slots=True)
class Definition:
    """One kind of figure. `title` heads its value for the whole run, and `title_of_one` that for one subject."""

    name: str
    unit: Literal[
        "records", "sends", "runs", "terms", "times", "s", "ms", "records/s", "bytes/s", "records/batch", "number"
    ]  # fmt: skip
    subject: Literal["run", "topic", "producer", "group", "client", "check"]
    title: str
    title_of_one: str
    sentence: str
    is_secondary: bool = False
    """It mostly follows another figure, so a difference alone does not put it in a table."""
    is_precise: bool = False
    """It is in seconds, but milliseconds matter as they do in a latency."""
    is_windowed: bool = False
    """It is measured in the window that `steady_state` describes, and not over the whole run."""


_DEFINITIONS = (
    Definition(
        "lost", "records", "topic", "records lost", "records lost in {}",
        "Acknowledged records that the log no longer has, and that were not deleted on purpose.",
    ),
    Definition(
        "dropped", "records", "producer", "records that did not arrive", "records of {} that did not arrive",
        "Records sent with acks=0, without an error, that no leader appended; those of built-in producers are lost.",
        is_secondary=True,
    ),
    Definition(
        "skipped", "records", "group", "records skipped", "records that {} skipped",
        "Records that a group moved past without processing them, or gave up at the delivery limit.",
    ),
    Definition(
        "aborted", "records", "group", "aborted records read", "aborted records that {} read",
        "Records of aborted transactions that a group processed.",
    ),
    Definition(
        "reordered", "records", "run", "records out of order", "",
        "Records stored ahead of an earlier one of their producer, in a run that lost none.",
    ),
    Definition(
        "failed", "sends", "producer", "failed sends", "failed sends of {}",
        "Sends that certainly did not take effect; only the run's total includes deliberate aborts.",
    ),
    Definition(
        "unknown", "sends", "producer", "unknown sends", "unknown sends of {}",
        "Sends whose outcome the client did not learn; only the run's total includes those in flight at the end.",
    ),
    Definition(
        "wait", "s", "client", "longest wait", "longest wait of {}",
        "The longest time from the send of a record until its producer had the outcome, or its reader finished it, "
        "apart from a usual start-up.",
    ),
    Definition(
        "stall", "s", "client", "longest outage", "longest outage of {}",
        "The longest period in which a client made no progress in a partition, apart from a group's first join.",
        is_secondary=True,
    ),
    Definition(
        "pending", "records", "client", "backlog at the end", "backlog of {} at the end",
        "Records that still waited at the end, including those in flight. For a late reader, that is before overtime.",
        is_secondary=True,
    ),
    Definition(
        "missed", "records", "group", "records missed", "records that {} missed",
        "The committed records in a group's backlog, and those that it skipped or started after.",
        is_secondary=True,
    ),
    Definition(
        "duplicates", "records", "topic", "duplicates", "duplicates in {}",
        "Extra copies of records in the log.",
    ),
    Definition(
        "repeated", "records", "group", "records repeated", "records that {} repeated",
        "Records that a group processed more than once.",
    ),
    Definition(
        "unwritable", "s", "topic", "total outage of a topic", "total outage of {}",
        "The total time until the final healing in which a partition could not commit, or its producers had an outage.",
    ),
    Definition(
        "offline", "s", "topic", "time offline", "time that {} was offline",
        "The total time until the final healing in which a partition had no reachable leader.",
    ),
    Definition(
        "inactive", "s", "run", "time without a controller", "",
        "The total time in which no controller was active.",
        is_precise=True,
    ),
    Definition(
        "downtime", "s", "run", "worst total outage", "",
        "The total outage of the partition or quorum that had the most, or else of such a broker.",
        is_secondary=True,
    ),
    Definition(
        "check", "runs", "check", "checks violated", "check {} violated",
        "Runs that violated one of the scenario's checks, which only --why counts.",
    ),
    Definition(
        "unread", "records", "group", "records before the start", "records that {} started after",
        "Records before the offset at which a group started.",
    ),
    Definition(
        "acked", "records", "run", "records acked", "",
        "Records whose send succeeded.",
    ),
    Definition(
        "blocked", "records", "topic", "records blocked", "records blocked in {}",
        "Records that end up behind an open transaction, or in a partition without a leader.",
    ),
    Definition(
        "leaderless", "s", "run", "time without a leader", "",
        "The total time until the final healing in which the metadata gave one of your partitions no live leader.",
        is_secondary=True,
    ),
    Definition(
        "p50", "ms", "run", "median latency", "",
        "The median time from a send to its acknowledgement.",
    ),
    Definition(
        "p99", "ms", "run", "p99 latency", "",
        "The 99th percentile of the time from a send to its acknowledgement.",
    ),
    Definition(
        "election", "s", "run", "longest election", "",
        "The longest time from a voter's first request for votes or pre-votes until a controller was active, "
        "or until the final healing.",
        is_precise=True,
    ),
    Definition(
        "elections", "terms", "run", "controller elections", "",
        "The Raft terms that had a candidate, after the start and before the final healing.",
    ),
    Definition(
        "rebalances", "times", "group", "rebalances", "rebalances of {}",
        "The rebalances that a group completed after it first became stable, and before the final healing.",
    ),
    Definition(
        "moved", "times", "group", "partitions moved", "partitions that {} moved",
        "How often a partition changed its owner in that time. A static member that returns is the same owner.",
    ),
    Definition(
        "records_per_second", "records/s", "producer", "records per second", "records per second of {}",
        "Records that were acknowledged in the measured period, or appended with acks=0, divided by its length.",
        is_windowed=True,
    ),
    Definition(
        "bytes_per_second", "bytes/s", "producer", "bytes per second", "bytes per second of {}",
        "The uncompressed size of the keys and values of those records, divided by that period's length.",
        is_windowed=True,
    ),
    Definition(
        "records_per_batch", "records/batch", "producer", "records per batch", "records per batch of {}",
        "The mean number of records in the batches that leaders appended in that period.",
        is_windowed=True,
    ),
    Definition(
        "steady_p50", "ms", "producer", "steady median latency", "steady median latency of {}",
        "The median time from a send to its acknowledgement, of those acknowledged in that period.",
        is_windowed=True,
    ),
    Definition(
        "steady_p99", "ms", "producer", "steady p99 latency", "steady p99 latency of {}",
        "The 99th percentile of the time from a send to its acknowledgement, of those acknowledged in that period.",
        is_windowed=True,
        is_secondary=True,
    ),
    Definition(
        "end_to_end_p50", "ms", "client", "end-to-end median latency", "end-to-end median latency of {}",
        "The median time from a send until a reader first finished the record, of those finished in that period.",
        is_windowed=True,
    ),
    Definition(
        "end_to_end_p99", "ms", "client", "end-to-end p99 latency", "end-to-end p99 latency of {}",
        "The 99th percentile of that time.",
        is_windowed=True,
        is_secondary=True,
    ),
    Definition(
        "window_from", "s", "run", "start of the measurement", "",
        "When the measured period began, on the clock of the scenario's steps.",
        is_windowed=True,
        is_secondary=True,
    ),
    Definition(
        "window_until", "s", "run", "end of the measurement", "",
        "When it ended.",
        is_windowed=True,
        is_secondary=True,
    ),
    Definition(
        "unsent", "records", "producer", "records not sent", "records that {} did not send",
        "Records that were due at a built-in producer's rate while it was blocked, and that it never sent.",
        is_secondary=True,
    ),
    Definition(
        "checked", "records", "check", "checked count", "{}",
        "A check's `lag`, `consumed`, `errors` or `acked` of one client. Only sweeps measure a check's terms.",
    ),
    Definition(
        "checked_time", "ms", "check", "checked time", "{}",
        "A check's `latency`, `delay`, `outage` or timed `metric`.",
    ),
    Definition(
        "checked_value", "number", "check", "checked value", "{}",
        "A check's `rate`, or any other `metric`.",
    ),
)  # fmt: skip

DEFINITIONS = {definition.name: definition for definition in _DEFINITIONS}
"""The worst harm is first."""

_RANKS = {name: rank for rank, name in enumerate(DEFINITIONS)}


class Figure(NamedTuple):
    """One figure of one subject, or of the whole run. `role` separates a producer from a reader of the same name.

    A wait with a role and no subject is the longest of all producers, or of all readers.
    """

    kind: str
    subject: str = ""
    role: str = ""

    @property
    def definition(self) -> Definition:
        """What the figure means."""
        return DEFINITIONS[self.kind]

    @property
    def rank(self) -> int:
        """Its place in a table. Worse harm has a lower rank."""
        return _RANKS[self.kind]

    @property
    def is_time(self) -> bool:
        """Whether the values are times."""
        return self.definition.unit in _TIME_MIN

    @property
    def is_count(self) -> bool:
        """Whether the values are counts, and neither times nor ratios."""
        return not self.is_time and self.definition.unit not in _RATIOS

    @property
    def name(self) -> str:
        """Its name in CSV, JSON and Python, such as `lost` or `wait_s(group:billing)`."""
        name = f"{self.kind}_{self.definition.unit}" if self.is_time else self.kind
        if self in (WRITE_WAIT, READ_WAIT):
            return f"{_OF_ROLE[self.role]}_{name}"
        prefix = f"{self.role}:" if self.role in ("group", "consumer") else ""
        return f"{name}({prefix}{self.subject})" if self.subject else name

    @property
    def title(self) -> str:
        """A heading, such as `longest wait of shop`."""
        if self in (WRITE_WAIT, READ_WAIT):
            return f"longest {_OF_ROLE[self.role]} wait"
        if not self.subject:
            return self.definition.title
        prefix = "group " if self.role == "group" else ""
        return self.definition.title_of_one.format(prefix + shown(self.subject))

    @property
    def short_title(self) -> str:
        """A heading for a table of few columns, such as `writes waited`."""
        if self in (WRITE_WAIT, READ_WAIT):
            return f"{_OF_ROLE[self.role]}s waited"
        return self.kind if self in (LOST, Figure("repeated"), Figure("skipped")) else self.title

    def text(self, value: float) -> str:
        """Format a value. A time has its unit."""
        if not self.is_time:
            return f"{value:,.0f}" if self.is_count or value >= 100 else f"{value:.3g}"
        if self.definition.is_precise and 0 < value < 0.9995:
            return f"{value * 1000:.0f} ms"
        if self.definition.unit == "s":
            return wait_text(value) if value else "0 s"
        if value < 999.5:
            return f"{value:.1f} ms" if value < 10 else f"{value:.0f} ms"
        return wait_text(value / 1000)

    def seconds(self, value: float) -> float:
        """Convert a time from the figure's unit."""
        return value / 1000 if self.definition.unit == "ms" else value

    def _text_in_seconds(self, value: float) -> str:
        seconds = self.seconds(value)
        return f"{seconds:.2g} s" if seconds < 0.0995 else duration_text(seconds)

    def range_text(self, amounts: Sequence[Amount], *, in_seconds: bool = False) -> str:
        """Format the least and the greatest of some amounts, such as `9.0 to 9.3 s`."""
        text = self._text_in_seconds if in_seconds else self.text
        values = [amount.value for amount in amounts]
        if self.definition.unit == "runs":
            return f"{sum(values):.0f} of {len(values)}"
        least = min(values)
        low = max(amount for amount in amounts if amount.value == least).text(text)
        high = Amount.greatest(amounts).text(text)
        if low == high:
            return low
        _, space, unit = high.partition(" ")
        return f"{low.removesuffix(space + unit)} to {high}"

    def exceeds(self, larger: float, smaller: float) -> bool:
        """Whether one value is above another by more than timing alone would cause."""
        least = _TIME_MIN["ms"] / 1000 if self.definition.is_precise else _TIME_MIN.get(self.definition.unit, 0)
        return larger - smaller > max(SHARE_MIN * larger, least)

    def is_above(self, larger: Amount, smaller: Amount) -> bool:
        """Like `exceeds`. Nothing is above a lower bound, and a wait that had not ended is above any that had."""
        if smaller.is_lower_bound:
            return False
        return (larger.is_lower_bound and self.is_time) or self.exceeds(larger.value, smaller.value)

    def differs(self, values: Sequence[float]) -> bool:
        """Whether counts are unequal, or one time or ratio exceeds another."""
        low, high = min(values, default=0), max(values, default=0)
        return high > low if self.is_count else self.exceeds(high, low)


LOST = Figure("lost")
CHAIN = "chain"
"""The role of a checked time that covers several clients, so that no client's wait stands for it."""
WRITE_WAIT, READ_WAIT = Figure("wait", role="producer"), Figure("wait", role="reader")
TOTALS = {total.name: total for total in map(Figure, DEFINITIONS)}
"""The figures of a whole run, by name."""


def figure_named(name: str) -> Figure | None:
    """Return the figure that has a `name`, if there is one."""
    total_name, _, subject = name.removesuffix(")").partition("(")
    total = TOTALS.get(total_name)
    if total is None or not subject:
        return total
    if total.definition.subject != "client":
        return Figure(total.kind, subject)
    role, _, reader = subject.partition(":")
    is_reader = bool(reader) and role in ("group", "consumer")
    return Figure(total.kind, reader, role) if is_reader else Figure(total.kind, subject, "producer")


def wait_text(seconds: float) -> str:
    """Format a wait, such as `12 ms`, `9.1 s` or `60 s`."""
    return f"{seconds * 1000:.0f} ms" if seconds < 0.0995 else duration_text(seconds)
