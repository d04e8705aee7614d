"""Turns what the user varies, what the accounts name and the standard remedies into settings with safe ranges."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from functools import cache

from fencepost.analysis.account.link import Config
from fencepost.base.config.client_configs import NUMBERS
from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.keys.client_configs import accepted_configs
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.sweep.ranges import ValueRange, parse_range
from fencepost.scenario.sweep.variations import Variation, value_text
from fencepost.scenario.tune.settings import Assignments, Choice, Companion, Move, Number
from fencepost.scenario.tune.trials import Trial
from fencepost.scenario.why.changes import Path
from fencepost.scenario.why.guarantees import delays_discovery, weakened
from fencepost.scenario.why.remedies import Remedy, remedies
from fencepost.scenario.why.values import broker_configs, value_at

MAIN, FURTHER, STRUCTURAL = range(3)
"""The ranks of moves: the ends of what the accounts blame, other values and timers, and then other remedies."""

_FACTOR = 10
_TIMER_FLOOR_MS = 1000
_WAITS = ("wait", "stall", "unwritable", "offline", "inactive", "rebalances", "moved")
_TOLERANCES = ("timeout.ms", "max.poll.interval.ms", "replica.lag.time.max.ms", "lock.duration.ms", "retention.ms")
"""Only these timers are lengthened. A longer delay or backoff could help only by letting the fault pass first."""
_FIXED_KEYS = ("acks", "replication.factor", "min.insync.replicas", "keys", "partition", "partitions")
_LIMITS = {
    "session.timeout.ms": ("group.min.session.timeout.ms", "group.max.session.timeout.ms"),
    "transaction.timeout.ms": ("", "transaction.max.timeout.ms"),
    "group.consumer.session.timeout.ms": (
        "group.consumer.min.session.timeout.ms",
        "group.consumer.max.session.timeout.ms",
    ),
    "group.consumer.heartbeat.interval.ms": ("group.consumer.min.heartbeat.interval.ms", ""),
    "group.share.session.timeout.ms": ("group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms"),
    "group.share.heartbeat.interval.ms": ("group.share.min.heartbeat.interval.ms", ""),
    "group.share.record.lock.duration.ms": (
        "group.share.min.record.lock.duration.ms",
        "group.share.max.record.lock.duration.ms",
    ),
}
"""The broker configs with the lowest and the highest value that a setting may have."""


class Candidates:
    """`plans_with` returns the plan of each variant with some assignments, and raises ScenarioError."""

    def __init__(self, plans_with: Callable[[Assignments], Sequence[Plan]]) -> None:
        self._plans_with, self._plans = plans_with, plans_with(())
        self._numbers: dict[tuple[Path, ...], Number | None] = {}
        self._is_safe = cache(self._keeps_guarantees)
        self._names = cache(self._shortest_names)

    def stated(self, variation: Variation) -> list[Move]:
        """Return the moves of a setting that the user varies. Raises ScenarioError."""
        name, plan = variation.name, self._plans[0]
        path = tuple(full_paths(name, plan.document)[0].split("/"))
        own = _own_text(plan, path)
        if not variation.has_range:
            options = tuple((f"{name}={value}",) for value in variation.values)
            for option in options:
                self._plans_with(option)
            choice = Choice(name, options, own)
            return [Move(choice, Decimal(index)) for index, value in enumerate(variation.values) if value != own]
        span = _accepted(parse_range(name, variation.values[0]).for_setting(own), plan, path[-1])
        if span.low > span.high:
            limits = " and ".join(filter(None, _LIMITS[path[-1]]))
            raise ScenarioError(
                [f"{name}={variation.values[0]}: the brokers accept none of these values. See {limits}"]
            )
        number = Number((name,), span, span.number(own), is_stated=True)
        if not any(self._is_valid(tuple(number.assignments(end))) for end in (span.low, span.high)):
            self._plans_with(tuple(number.assignments(span.high)))  # this raises the reason
        inner = _inner_values(span, span.low, span.high, depth=3)
        return [Move(number, span.low), Move(number, span.high), *(Move(number, value, FURTHER) for value in inner)]

    def suggested(self, trial: Trial) -> Iterator[Move]:
        """Yield the moves that a failed run suggests, without those that weaken a guarantee."""
        plan = next(plan for plan in self._plans if plan.variant == trial.run.case.variant)
        harms = {harm for check in trial.failures for harm in check.harms}
        of_records = harms.difference(_WAITS)
        if harms != of_records or not harms:
            harms |= {"wait", "check"}
        standard = [remedy for remedy, _ in remedies(plan, harms, trial.links) if remedy.origin == "standard"]
        for remedy in standard:
            is_main = not of_records.isdisjoint(remedy.harms) and "wait" not in remedy.harms
            yield from self._of_remedy(plan, remedy, MAIN if is_main else STRUCTURAL)
        only_waits_fail = all(check.margin and check.margin.unit == "s" for check in trial.failures)
        for config in (*trial.main_configs, *trial.configs):
            if paths := _paths_of(plan, config):
                own, is_main = Decimal(config.value), config in trial.main_configs
                for move in self._of_number(plan, paths, own, is_main=is_main):
                    is_unlikely = only_waits_fail and config.name.endswith(".ms") and move.value > own
                    yield move._replace(rank=FURTHER) if is_unlikely else move

    def _of_remedy(self, plan: Plan, remedy: Remedy, rank: int) -> Iterator[Move]:
        edits = remedy.edits(plan)
        if any(path[0] == "steps" or path[-1] in ("keys", "partition", "partitions") for path in edits):
            return  # it changes the faults or the load
        first, value = next(iter(edits.items()))
        key, own = first[-1], _own_text(plan, first)
        paths = tuple(path for path in edits if path[-1] == key)
        is_amount = key.endswith(".ms") or key in ("instances", "max.poll.records")
        if is_amount and isinstance(value, int) and value > 0 and own.isdecimal():
            yield from self._of_number(plan, paths, Decimal(own), is_main=False, usual=Decimal(value))
            return
        paths_by_value: dict[tuple[str, str], list[Path]] = {}
        for path, value in edits.items():
            paths_by_value.setdefault((path[-1], value_text(value)), []).append(path)
        option = tuple(
            f"{name}={text}" for (_, text), own in paths_by_value.items() for name in self._names(tuple(own))
        )
        if self._is_safe(option, remedy.is_default):
            yield Move(Choice(" ".join(option), (option,), own, remedy.trade_off), Decimal(0), rank)

    def _of_number(
        self, plan: Plan, paths: tuple[Path, ...], own: Decimal, *, is_main: bool, usual: Decimal | None = None
    ) -> Iterator[Move]:
        """`usual` is the value of a standard remedy."""
        if paths not in self._numbers:
            self._numbers[paths] = self._number(plan, paths, own, usual or own)
        if (number := self._numbers[paths]) is None:
            return
        span, own = number.span, number.nearest(own)
        alone = number.nearest(Decimal(max((other.threshold for other in number.companions), default=0)))
        ends = [end for end in (min(alone, own), span.high) if end != own]
        yield from (Move(number, end, MAIN if is_main else FURTHER) for end in ends)
        further = [
            span.low,
            *_inner_values(span, span.low, own, depth=2),
            *_inner_values(span, own, span.high, depth=1),
        ]
        yield from (Move(number, value, FURTHER) for value in further if is_main and value != own)

    def _number(self, plan: Plan, paths: tuple[Path, ...], own: Decimal, usual: Decimal) -> Number | None:
        key, names = paths[0][-1], self._names(paths)
        low, high = (int(end) for end in _ends(plan, paths[0], own, usual))
        span = replace(parse_range(key, "0..1"), low=Decimal(low), high=Decimal(high))
        companions = tuple(self._companions(plan, paths))
        span = _accepted(span, plan, key, lowered=[other.name for other in companions])
        number = Number(names, span, own, companions)

        def safe_end(end: Decimal) -> Decimal:
            nearer = [] if end == own else _inner_values(span, min(end, own), max(end, own), depth=2)
            values = sorted([end, *nearer], key=lambda value: abs(value - own), reverse=True)
            return next((value for value in values if self._is_safe(tuple(number.assignments(value)), False)), own)

        span = replace(span, low=safe_end(span.low), high=safe_end(span.high))
        return replace(number, span=span) if span.low < span.high else None

    def _companions(self, plan: Plan, paths: tuple[Path, ...]) -> Iterator[Companion]:
        """A session must be well over its heartbeat's interval, and the brokers' own minimum can be lowered with it."""
        key = paths[0][-1]
        if key in ("session.timeout.ms", "broker.session.timeout.ms"):
            heartbeats = tuple((*path[:-1], key.replace("session.timeout", "heartbeat.interval")) for path in paths)
            interval_ms = int(_own_text(plan, heartbeats[0]) or 3000)
            yield from (Companion(name, interval_ms * 3 // 2, 4) for name in self._names(heartbeats))
        elif key.startswith("group.") and key in _LIMITS and "heartbeat" not in key:
            minimum = _LIMITS[key][0]
            yield Companion(minimum, broker_configs(plan).integer(minimum), 1)

    def _shortest_names(self, paths: tuple[Path, ...]) -> tuple[str, ...]:
        """Return one short name that means exactly some paths in every variant, or else a name for each path."""
        wanted, key = {"/".join(path) for path in paths}, paths[0][-1]
        is_shared_with_clients = paths[0][0] == "cluster" and key in NUMBERS
        if not is_shared_with_clients and self._means(key, wanted):
            return (key,)
        short = {f"{path[1]}/{key}": "/".join(path) for path in paths if path[0] == "clients"}
        if len(short) == len(paths) and all(self._means(name, {path}) for name, path in short.items()):
            return tuple(short)
        return tuple(sorted(wanted))

    def _means(self, name: str, paths: set[str]) -> bool:
        try:
            return all(set(full_paths(name, plan.document)) == paths for plan in self._plans)
        except ScenarioError:  # it is unknown or ambiguous
            return False

    def _is_valid(self, assignments: Assignments) -> bool:
        try:
            self._plans_with(assignments)
        except ScenarioError:
            return False
        return True

    def _keeps_guarantees(self, assignments: Assignments, is_default: bool) -> bool:
        """A return to Kafka's default may reduce a margin, as when a commit follows the work again."""
        try:
            pairs = list(zip(self._plans, self._plans_with(assignments), strict=True))
        except ScenarioError:
            return False
        weakenings = (weakening for before, after in pairs for weakening in weakened(before, after))
        is_weaker = any(weakening.is_given_up or not is_default for weakening in weakenings)
        return not is_weaker and not any(delays_discovery(before, after) for before, after in pairs)


def _own_text(plan: Plan, path: Path) -> str:
    """Return the scenario's value of a setting, or an empty string if that is not known."""
    if path[0] == "clients" and path[1] not in plan.stated_clients:
        return ""
    value = value_at(plan, path)
    if value is None and path[-1] == "instances":
        return "1"
    return "" if value is None else value_text(value)


def _paths_of(plan: Plan, config: Config) -> tuple[Path, ...]:
    """Return where a numeric config of an account is set. An account names one member, and its whole group changes."""
    name, clients = config.name, plan.stated_clients
    if name in _FIXED_KEYS or not config.value.isdecimal() or config.value == "0":
        return ()
    owner = plan.stated_name(config.owner) if config.owner in plan.clients else config.owner
    if owner in clients and name in NUMBERS:
        group = clients[owner].group or clients[owner].share_group
        members = [other for other, client in clients.items() if group and group in (client.group, client.share_group)]
        return tuple(
            ("clients", member, "config", name)
            for member in members or [owner]
            if name in accepted_configs(clients[member], clients[member].library)
        )
    if owner in plan.scenario.cluster.topics and name in TOPIC_DEFINITIONS:
        return (("cluster", "topics", owner, "config", name),)
    return (("cluster", "config", name),) if not owner and name in DEFINITIONS else ()


def _spare_partitions(plan: Plan, name: str) -> int:
    """Return how many members a client's group can gain before one is idle. A fault could hit that one to no effect."""
    client = plan.stated_clients[name]
    members = sum(other.instances or 1 for other in plan.stated_clients.values() if other.group == client.group)
    partitions = (topic.partitions for topic in plan.cluster.topics if topic.name in client.read_topics)
    return max(0, max(partitions, default=0) - members)


def _ends(plan: Plan, path: Path, own: Decimal, usual: Decimal) -> tuple[Decimal, Decimal]:
    """Return the lowest and the highest value that is worth a run."""
    key = path[-1]
    if key == "instances":
        return own, max(usual, own + _spare_partitions(plan, path[1]))
    if not key.endswith(".ms"):
        return Decimal(1) if key == "max.poll.records" else max(Decimal(1), own // _FACTOR), own * _FACTOR
    low = max(Decimal(1), min(own // _FACTOR, Decimal(_TIMER_FLOOR_MS)))
    if key.endswith(_TOLERANCES):
        twice_the_run_ms = Decimal(2 * plan.scenario.duration // 1000)
        return min(max(low, Decimal(_TIMER_FLOOR_MS)), own // 2), max(own * 4, twice_the_run_ms)
    return low, own


def _accepted(span: ValueRange, plan: Plan, key: str, lowered: Sequence[str] = ()) -> ValueRange:
    """Return the part of a range that the brokers accept. The minimums in `lowered` change with the setting."""
    configs = broker_configs(plan)
    minimum, maximum = _LIMITS.get(key, ("", ""))
    low, high = span.low, span.high
    if minimum in lowered:
        heartbeat = key.replace("session.timeout", "heartbeat.interval")
        low = max(low, Decimal(configs.integer(heartbeat) * 3 // 2)) if heartbeat != key else low
    elif minimum:
        low = max(low, Decimal(configs.integer(minimum)))
    return replace(span, low=low, high=min(high, Decimal(configs.integer(maximum))) if maximum else high)


def _inner_values(span: ValueRange, low: Decimal, high: Decimal, depth: int) -> list[Decimal]:
    """Return round values that halve an interval, `depth` times over."""
    middle = span.between(low, high) if depth and low < high else None
    if middle is None:
        return []
    return [middle, *_inner_values(span, low, middle, depth - 1), *_inner_values(span, middle, high, depth - 1)]
