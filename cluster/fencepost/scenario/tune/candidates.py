"""Turns what the user varies, what the accounts name and the standard remedies into settings with safe ranges."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from functools import cache
from typing import Any

from fencepost.analysis.account.link import Config
from fencepost.base.config.client_configs import NUMBERS, is_timeout
from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.keys.client_configs import accepted_configs
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import definition, spelling
from fencepost.scenario.language.keys.scenario import check_schema
from fencepost.scenario.language.planning.broker_session import (
    BROKER_SESSION,
    broker_session_ms,
    has_controller_failover,
)
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.setting_names import full_paths, with_setting
from fencepost.scenario.language.setting_values import stated_value
from fencepost.scenario.study.ranges.values import ValueRange, parse_range
from fencepost.scenario.study.variations import Variation, value_text
from fencepost.scenario.tune.settings import CURE, FURTHER, LEAST, MAIN, STRUCTURAL, Assignments, Choice, Move, Number
from fencepost.scenario.tune.trials import TuneTrial
from fencepost.scenario.why.changes import Path
from fencepost.scenario.why.guarantees import delays_discovery, weakened
from fencepost.scenario.why.remedies import Remedy, remedies
from fencepost.scenario.why.setting_table import (
    IN_FLIGHT,
    RETRIES_MAX,
    added_conflicts,
    companions,
    is_number,
    java_name,
    legal_range,
    limiting_configs,
)
from fencepost.scenario.why.values import own_name, value_at

_FACTOR = 10
_TIMER_FLOOR_MS = 1000
_WAITS = ("wait", "stall", "unwritable", "offline", "inactive", "rebalances", "moved")
_BROKER_TOLERANCES = ("replica.lag.time.max.ms", "lock.duration.ms", "retention.ms")
"""Only these and timeouts go beyond their defaults. A longer delay could help only by letting the fault pass."""
_FIXED_KEYS = ("acks", "keys", "partition", "partitions")
_FIXED_ENDINGS = ("replication.factor", "min.insync.replicas", "min.isr")
"""Only the standard remedies change these."""


class Candidates:
    """`plans_with` returns the plans of the variants whose settings may differ, and raises ScenarioError."""

    def __init__(self, plans_with: Callable[[Assignments], Sequence[Plan]]) -> None:
        self._plans_with, self._plans = plans_with, plans_with(())
        self._numbers: dict[tuple[Path, ...], Number | None] = {}
        self._is_safe = cache(self._keeps_guarantees)
        self._names = cache(self._shortest_names)

    def stated(self, variation: Variation, varied_keys: Collection[str]) -> list[Move]:
        """Return the moves of a setting that the user varies. `varied_keys` are no companions. Raises ScenarioError."""
        name, plan = variation.name, self._plans[0]
        paths = tuple(tuple(path.split("/")) for path in full_paths(name, plan.document))
        own = _own_text(plan, paths[0])
        if not variation.has_range:
            options = tuple((f"{name}={value}",) for value in variation.values)
            required = [self._companions(plan, paths, value, varied_keys) for value in variation.values]
            choice = Choice(name, options, own, companions=lambda index: required[int(index)])
            for index in range(len(options)):
                self._plans_with(tuple(choice.assignments(Decimal(index))))
            return [Move(choice, Decimal(index)) for index, value in enumerate(variation.values) if value != own]
        span = _legal_part(parse_range(name, variation.values[0]).for_setting(own), plan, paths)
        if span.low > span.high:
            limits = " and ".join(limiting_configs(plan, paths[0]))
            cause = f"the brokers accept none of these values. See {limits}" if limits else "no such value is legal"
            raise ScenarioError([f"{name}={variation.values[0]}: {cause}"])
        for end in (span.low, span.high):
            check_schema(with_setting(plan.document, f"{name}={span.text(end)}"))
        companions_at = cache(lambda value: self._companions(plan, paths, span.text(value), varied_keys))
        number = Number((name,), span, span.number(own), companions_at, is_stated=True)
        if not any(self._is_valid(tuple(number.assignments(end))) for end in (span.low, span.high)):
            self._plans_with(tuple(number.assignments(span.high)))  # this raises the reason
        inner = _inner_values(span, span.low, span.high, depth=3)
        return [Move(number, span.low), Move(number, span.high), *(Move(number, value, FURTHER) for value in inner)]

    def suggested(self, plan: Plan, trial: TuneTrial) -> Iterator[Move]:
        """Yield the moves that a failed run of a plan suggests, without those that weaken a guarantee."""
        sessions_ms = [broker_session_ms(each) for each in self._plans if has_controller_failover(each)]
        for move in self._moves_for(plan, trial):
            is_of_session = isinstance(move.setting, Number) and move.setting.key == BROKER_SESSION
            yield move._replace(is_risky=is_of_session and move.value < max(sessions_ms, default=0))

    def _moves_for(self, plan: Plan, trial: TuneTrial) -> Iterator[Move]:
        """The last two sources use the ranges that the first two have found."""
        yield from self._of_standard_remedies(plan, trial.harms, trial.links)
        yield from self._of_named_configs(plan, trial)
        if "failed" in trial.harms:
            yield from self._of_shortened_delivery(plan, trial)
        yield from self._of_predictions(plan, trial)

    def _of_standard_remedies(self, plan: Plan, harms: set[str], links: frozenset[str]) -> Iterator[Move]:
        harms_to_records = harms.difference(_WAITS)
        may_be_about_waits = not harms or not harms.isdisjoint(_WAITS)
        for remedy, _ in remedies(plan, harms | {"wait", "check"} if may_be_about_waits else harms, links):
            if remedy.origin == "standard":
                yield from self._of_remedy(plan, remedy, _rank_of(remedy, harms_to_records))

    def _of_named_configs(self, plan: Plan, trial: TuneTrial) -> Iterator[Move]:
        """Yield the moves of the configs that the run's accounts name."""
        only_waits_fail = all(check.waited_too_long for check in trial.failures)
        for config in (*trial.main_configs, *trial.configs):
            if not (paths := _paths_of(plan, config)):
                continue
            if java_name(config.name) == "retries":
                yield from self._of_retries(plan, paths)
                continue
            own = Decimal(config.value)
            for move in self._of_number(plan, paths, own, is_main=config in trial.main_configs):
                lengthens_timer = config.name.endswith(".ms") and move.value > own
                yield move._replace(rank=FURTHER) if only_waits_fail and lengthens_timer else move

    def _of_predictions(self, plan: Plan, trial: TuneTrial) -> Iterator[Move]:
        """Yield the value with which each timer should bring a wait within its limit, rounded to two digits."""
        for config, share in trial.needed_shares:
            if number := self._numbers.get(_paths_of(plan, config)):
                value = Decimal(f"{float(config.value) * share:.2g}") // 1
                if number.span.low <= value < Decimal(config.value):
                    yield Move(number, Decimal(int(value)), LEAST)

    def _of_remedy(self, plan: Plan, remedy: Remedy, rank: int) -> Iterator[Move]:
        edits = remedy.edits(plan)
        if any(path[0] == "steps" or path[-1] in ("keys", "partition", "partitions") for path in edits):
            return  # it changes the faults or the load
        first, value = next(iter(edits.items()))
        is_amount = first[-1].endswith(".ms") or first[-1] in ("instances", "max.poll.records")
        if not (is_amount and isinstance(value, int) and value > 0 and _has_positive_value(plan, first)):
            may_reduce_margin = remedy.is_default or remedy.removes_cause
            yield from self._of_edits(
                plan, edits, rank, may_reduce_margin=may_reduce_margin, trade_off=remedy.trade_off
            )
            return
        for key in dict.fromkeys(path[-1] for path in edits):  # libraries differ in their names
            paths = tuple(path for path in edits if path[-1] == key)
            if _has_positive_value(plan, paths[0]):
                own = Decimal(_own_text(plan, paths[0]))
                yield from self._of_number(plan, paths, own, is_main=False, usual=Decimal(value))
                if rank == CURE and (number := self._numbers[paths]):
                    yield Move(number, number.nearest(Decimal(value)), CURE)

    def _of_shortened_delivery(self, plan: Plan, trial: TuneTrial) -> Iterator[Move]:
        """Let a send outlast a failover, which is safer than to hurry every failover of the cluster."""
        for config in trial.main_configs:
            paths = _paths_of(plan, config)
            if java_name(config.name) == "delivery.timeout.ms" and (number := self._numbers.get(paths)):
                default = _default(plan, paths[0])
                if Decimal(config.value) < default:
                    yield Move(number, number.nearest(default), CURE)

    def _of_retries(self, plan: Plan, paths: tuple[Path, ...]) -> Iterator[Move]:
        """Restore the default, because a count that is just enough for these faults is poor advice.

        Where retries alone would give up the order of records, they come with idempotence.
        """
        retries: dict[Path, Any] = dict.fromkeys(paths, RETRIES_MAX)
        idempotence = {(*path[:-1], "enable.idempotence"): True for path in paths}
        alone = list(self._of_edits(plan, retries, MAIN, may_reduce_margin=True))
        yield from alone or self._of_edits(plan, retries | idempotence, MAIN, may_reduce_margin=True)

    def _of_edits(
        self, plan: Plan, edits: Mapping[Path, Any], rank: int, *, may_reduce_margin: bool, trade_off: str = ""
    ) -> Iterator[Move]:
        """Yield a move that has no values in between."""
        edits = {path: value for path, value in edits.items() if value is not None or _is_stated(plan, path)}
        option, required = self._assignments(edits), self._assignments(companions(plan, edits))
        if self._is_safe((*option, *required), may_reduce_margin):
            own = _own_text(plan, next(iter(edits)))
            yield Move(Choice(" ".join(option), (option,), own, trade_off, lambda _: required), Decimal(0), rank)

    def _of_number(
        self, plan: Plan, paths: tuple[Path, ...], own: Decimal, *, is_main: bool, usual: Decimal | None = None
    ) -> Iterator[Move]:
        """`usual` is the value of a standard remedy."""
        if paths not in self._numbers:
            self._numbers[paths] = self._number(plan, paths, own, usual or own)
        if (number := self._numbers[paths]) is None:
            return
        span, own = number.span, number.nearest(own)
        alone = number.nearest(_legal_part(span, plan, paths, with_companions=False).low)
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
        default = _default(plan, paths[0])
        low, high = (int(end) for end in _ends(plan, paths[0], own, usual))
        span = replace(parse_range(key, "0..1"), low=Decimal(low), high=max(Decimal(high), default))
        span = _legal_part(span, plan, paths)
        number = Number(names, span, own, cache(lambda value: self._companions(plan, paths, span.text(value))))

        def is_safe(value: Decimal) -> bool:
            return self._is_safe(tuple(number.assignments(value)), own < value <= default)

        def safe_end(end: Decimal) -> Decimal:
            nearer = [] if end == own else _inner_values(span, min(end, own), max(end, own), depth=2)
            values = sorted([end, *nearer], key=lambda value: abs(value - own), reverse=True)
            return next((value for value in values if is_safe(value)), own)

        safe = replace(span, low=safe_end(span.low), high=safe_end(span.high))
        return replace(number, span=safe) if safe.low < safe.high else None

    def _companions(
        self, plan: Plan, paths: tuple[Path, ...], value: str, excluded_keys: Collection[str] = ()
    ) -> Assignments:
        typed: object = int(value) if value.isdecimal() else value == "true"
        required = companions(plan, dict.fromkeys(paths, typed))
        return self._assignments({path: number for path, number in required.items() if path[-1] not in excluded_keys})

    def _assignments(self, edits: Mapping[Path, Any]) -> Assignments:
        paths_by_value: dict[tuple[str, str], list[Path]] = {}
        for path, value in edits.items():
            paths_by_value.setdefault((path[-1], value_text(value)), []).append(path)
        return tuple(
            f"{name}={text}" for (_, text), paths in paths_by_value.items() for name in self._names(tuple(paths))
        )

    def _shortest_names(self, paths: tuple[Path, ...]) -> tuple[str, ...]:
        """Return one short name that means exactly some paths in every variant, or else a name for each path."""
        wanted, key = {"/".join(path) for path in paths}, paths[0][-1]
        is_shared_with_clients = paths[0][0] == "cluster" and key in NUMBERS
        if not is_shared_with_clients and self._means(key, wanted):
            return (key,)
        short = {f"{path[1]}/{path[-1]}": "/".join(path) for path in paths if path[0] == "clients"}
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

    def _keeps_guarantees(self, assignments: Assignments, may_reduce_margin: bool) -> bool:
        """A return to Kafka's default may reduce a margin, as when a commit follows the work again."""
        try:
            pairs = list(zip(self._plans, self._plans_with(assignments), strict=True))
        except ScenarioError:
            return False
        weakenings = (weakening for before, after in pairs for weakening in weakened(before, after))
        is_weaker = any(weakening.is_given_up or not may_reduce_margin for weakening in weakenings)
        return not is_weaker and not any(delays_discovery(*pair) or added_conflicts(*pair) for pair in pairs)


def _rank_of(remedy: Remedy, harms_to_records: set[str]) -> int:
    if remedy.removes_cause:
        return CURE
    protects_records = not harms_to_records.isdisjoint(remedy.harms) and "wait" not in remedy.harms
    return MAIN if protects_records else STRUCTURAL


def _own_text(plan: Plan, path: Path) -> str:
    """Return the scenario's value of a setting, or an empty string if that is not known."""
    if path[0] == "clients" and path[1] not in plan.stated_clients:
        return ""
    value = value_at(plan, path)
    if value is None and path[-1] == "instances":
        return "1"
    return "" if value is None else value_text(value)


def _has_positive_value(plan: Plan, path: Path) -> bool:
    return (text := _own_text(plan, path)).isdecimal() and int(text) > 0


def _is_stated(plan: Plan, path: Path) -> bool:
    return stated_value(plan.document, path) is not None


def _default(plan: Plan, path: Path) -> Decimal:
    """Return the default of a client's config, or else 0."""
    known = definition(plan.stated_clients[path[1]].library, path[-1]) if path[0] == "clients" else None
    return Decimal(known.default) if known and known.default and known.default.isdecimal() else Decimal(0)


def _paths_of(plan: Plan, config: Config) -> tuple[Path, ...]:
    """Return where a numeric config of an account is set. An account names one member, and its whole group changes."""
    name, clients = config.name, plan.stated_clients
    if name in _FIXED_KEYS or name.endswith(_FIXED_ENDINGS) or not config.value.replace(".", "", 1).isdecimal():
        return ()
    owner = plan.stated_name(config.owner) if config.owner in plan.clients else config.owner
    if owner in clients and is_number(clients[owner], name):
        if java_name(name) == IN_FLIGHT and clients[owner].library == "librdkafka":
            return ()  # a lower limit does not keep its records in order
        group = clients[owner].group or clients[owner].share_group
        members = [other for other, client in clients.items() if group and group in (client.group, client.share_group)]
        names = {member: _name_in(clients[member], clients[owner].library, name) for member in members or [owner]}
        return tuple(("clients", member, "config", own) for member, own in names.items() if own)
    if owner in plan.scenario.cluster.topics and name in TOPIC_DEFINITIONS:
        return (("cluster", "topics", owner, "config", name),)
    return (("cluster", "config", name),) if not owner and name in DEFINITIONS else ()


def _name_in(client: Client, library: str, name: str) -> str | None:
    """Return a client's name for a config of some library."""
    if client.library != library:
        return own_name(client, java_name(name))
    return spelling(client, name) if name in accepted_configs(client, library) else None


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
        low = Decimal(1) if key == "max.poll.records" else max(Decimal(1), own // _FACTOR)
        return min(low, own), max(own, Decimal(1)) * _FACTOR
    floor_ms = Decimal(_TIMER_FLOOR_MS)
    is_tolerance = is_timeout(java_name(key)) or key.endswith(_BROKER_TOLERANCES)
    if is_tolerance:
        twice_the_run_ms = Decimal(2 * plan.scenario.duration // 1000)
        return min(floor_ms, own // 2), max(own * 4, twice_the_run_ms)
    shortest_ms = max(Decimal(1), min(own // _FACTOR, floor_ms))
    return min(shortest_ms, own), own


def _legal_part(span: ValueRange, plan: Plan, paths: Sequence[Path], *, with_companions: bool = True) -> ValueRange:
    """Return the part of a range that Kafka and the clients accept. Its ends are reversed if there is none."""
    lows, highs = zip(*(legal_range(plan, path, with_companions=with_companions) for path in paths), strict=True)
    return replace(span, low=max(span.low, Decimal(max(lows))), high=min(span.high, Decimal(min(highs))))


def _inner_values(span: ValueRange, low: Decimal, high: Decimal, depth: int) -> list[Decimal]:
    """Return round values that halve an interval, `depth` times over."""
    middle = span.between(low, high) if depth and low < high else None
    if middle is None:
        return []
    return [middle, *_inner_values(span, low, middle, depth - 1), *_inner_values(span, middle, high, depth - 1)]
