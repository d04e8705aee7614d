"""Parses a condition, such as `isr(orders-0).size == 3`, into a function of the cluster state.

    expression := value [ OPERATOR value ]        OPERATOR: == != < <= > >= in
    value := NUMBER | none | NAME | $NAME[.SIDE] | FUNCTION(arguments) | rate(value) | view(NODE).value,  then [.size]

A condition on something missing (no leader, an unbound `$name`) is not true yet, except `== none`.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from random import Random
from typing import Literal, NamedTuple

from fencepost.analysis.clients import client_values
from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.cluster.crash_windows import unanswered
from fencepost.analysis.cluster.meters import RATE_WINDOW_US, TIMER_WINDOW_US_MAX
from fencepost.analysis.cluster.metrics.definition import Counter, Gauge, LatencyMetric
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.cluster.unnoticed import as_owner
from fencepost.analysis.logs.acknowledgements import Acknowledgements
from fencepost.analysis.outages.queries.chains import Chain, ChainWaits
from fencepost.analysis.outages.queries.limits import Longest, delay_quantile, latency_ms, longest_delay, longest_outage
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outages.wait_times import WHOLE_RUN, Window
from fencepost.base.ids import is_internal_topic
from fencepost.base.log_dirs import LogDirs
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.argument_text import closing_bracket, name_in, split_outside_brackets
from fencepost.lab.faults.api_names import kafka_names
from fencepost.lab.faults.instances import Application
from fencepost.lab.quantities import DURATION, parse_duration_us, parse_offset_us
from fencepost.lab.selectors import (
    Bindings,
    Name,
    SelectorError,
    check_coordinated,
    check_partition,
    check_selector,
    did_you_mean,
    parse_selector,
    parts_of,
    resolve,
)
from fencepost.scenario.language.conditions.chain_arguments import Route, find_chain
from fencepost.scenario.language.conditions.comparisons import COMPARISONS, Value, is_missing, size_of
from fencepost.scenario.language.conditions.metric_arguments import ERROR_NAMES, parse_metric, parse_quantile
from fencepost.scenario.language.conditions.sources import Source, Unobserved, whole_history
from fencepost.scenario.language.conditions.values import (
    COUNTERS,
    ISR_METRICS,
    LOST_CHANGES,
    QUORUM_VALUES,
    STATES,
    TOTALS,
    UNNOTICED,
    UNNOTICED_IN_METRIC,
    VALUES_OF,
    Argument,
    Unnoticed,
    ValueDefinition,
    source_of,
)
from fencepost.scenario.language.conditions.wait_terms import SUBJECT_KINDS, WAIT_TERMS, WaitTerm, metric_term
from fencepost.scenario.language.programs.program import PROGRAM_VALUES


@dataclass(slots=True)
class Scope:
    """The context in which an expression is evaluated. `totals` has the end-of-run counts `lost` and `duplicates`.

    Clients started at `began_us`. Rates are undefined until a full window has passed since then.
    """

    view: ClusterState
    bindings: Bindings
    now_us: int = 0
    began_us: int = 0
    totals: Mapping[str, int] = field(default_factory=dict)
    program_value: Callable[[str, str], int] | None = None
    """Reads one of `PROGRAM_VALUES`, given its name and the program's."""
    acknowledgements: Acknowledgements | None = None
    """The source of `lost` until the run ends."""
    outages: OutageTracker | None = None
    chains: ChainWaits | None = None
    unobserved: Unobserved | None = None
    """None until a node's events have had a gap."""
    assumes_worst: bool = False
    """Whether an outage or a delay counts as long as it may have been, instead of as long as was measured."""
    assumes_least: bool = False
    """Whether a reader's delay leaves out uncommitted records, which an election may yet drop."""
    unknown_as_failed: Literal["", "reported", "all"] = ""
    """Which sends with an unknown outcome `failed` includes: those that their producer reported, or all."""
    clients: Clients | None = None
    """The source of the sends that are still pending, and of the latencies in histories."""
    window: Window = WHOLE_RUN
    """The time whose waits `outage()`, `delay()` and `latency()` are about."""


@dataclass(frozen=True, slots=True)
class ExtraValue:
    """A value that the parser's caller defines. The caller also decides when to evaluate it."""

    read: Callable[[], Value]
    is_number: bool = True
    is_duration: bool = False
    """Whether it is in milliseconds."""


@dataclass(frozen=True, slots=True)
class Vocabulary:
    """The names that expressions and steps may use in one scenario.

    `is_secured` is set if its clients authenticate, and `uses_tls` if its nodes have certificates.
    """

    nodes: tuple[str, ...]
    clients: tuple[str, ...]
    topics: Mapping[str, int]
    racks: tuple[str, ...] = ()
    is_secured: bool = False
    uses_tls: bool = False
    programs: tuple[str, ...] = ()
    log_dirs: LogDirs = field(default_factory=LogDirs)
    any_client: bool = False
    """The user's own clients may appear at any time, so every client ID is accepted, and `lost` is known throughout."""
    extra_values: Mapping[str, ExtraValue] = field(default_factory=dict)
    """More values, by their whole text, such as `waiting(p1)`."""
    dynamic_controllers: tuple[str, ...] = ()
    """The controllers, if their quorum is dynamic."""
    dedicated_controllers: tuple[str, ...] = ()
    """The nodes that are not brokers."""
    applications: Mapping[str, Application] = field(default_factory=dict)
    """The clients that have instances. `clients` has their names, and those of the instances."""
    routes: Mapping[str, Route] = field(default_factory=dict)
    """By instance: what the built-in clients read and write."""

    def instances_of(self, client: str) -> tuple[str, ...]:
        """Return all built-in instances that a name may stand for during a run, or else the name itself."""
        application = self.applications.get(client)
        return (client,) if application is None or application.is_program else application.names


Limit = Literal["lower", "upper", ""]


class Call(NamedTuple):
    """A value's name and its argument, as written. A rate's name includes what it counts, as in `rate(acked)`."""

    name: str = ""
    argument: str = ""


_NO_CALL = Call()


@dataclass(frozen=True, slots=True)
class Term:
    """A side of a condition that is not a constant, such as `latency(shop, p90)`."""

    text: str
    read: Callable[[Scope], Value]
    function: str
    """Such as `latency` or `lost`. It is empty for a variable and for an `ExtraValue`."""
    subject: str
    """Its first argument without a prefix such as `group:`. A rate has the subject of what it counts."""
    options: tuple[str, ...]
    subject_kind: str
    """What the subject of an `outage()` or a `delay()` is, such as `client` or `topic`."""
    is_duration: bool
    """Whether it is in milliseconds."""
    recent_us: int
    """How far back a latency with its own window looks, or else 0."""
    limit: Limit
    """The limit that the comparison puts on it."""
    chain: Chain | None = None
    call: Call = _NO_CALL
    """Empty for a variable, a view and a size."""

    @property
    def covers_scope(self) -> bool:
        """Whether it is a percentile or a chain of `delay()`, which has one value for a check's whole scope."""
        return self.function == "delay" and (self.chain is not None or bool(self.options))


@dataclass(frozen=True, slots=True)
class Sensitivity:
    """How a condition depends on one of its terms, which a longer wait would change."""

    text: str
    term: WaitTerm
    read: Callable[[Scope], Value]
    is_true_at: Callable[[Scope, Value], bool]
    """Evaluates the condition with another value of the term."""
    compare: Callable[[Value, Value], bool]
    """Evaluates the condition with a value of the term, and one of the other side."""
    is_duration: bool
    is_windowed: bool
    """Whether the term depends on `Scope.window`."""

    @property
    def is_recent_latency(self) -> bool:
        """Whether the term is a latency over the last seconds."""
        return self.term.measure == "latency" and not self.is_windowed


@dataclass(frozen=True, slots=True)
class Expression:
    """A parsed condition.

    - `kinds`: the events that can change it.
    - `is_sampled`: it also changes with time alone.
    - `at_end_only`: it can only be evaluated after the read-back.
    - `of_running_clients`: it can only be evaluated while clients are running.
    - `needs_insight`: it depends on node internals, which not every backend exposes.
    - `numbers`: a getter for each numeric term, which returns None while the term has no value.
    """

    text: str
    is_true: Callable[[Scope], bool]
    kinds: frozenset[str]
    is_sampled: bool
    at_end_only: bool
    of_running_clients: bool
    variables: tuple[str, ...]
    needs_insight: bool = False
    numbers: tuple[Callable[[Scope], Value], ...] = ()
    terms: tuple[Term, ...] = ()
    constants: tuple[Callable[[Scope], Value], ...] = ()
    has_rate: bool = False
    tests_absence: bool = False
    names: tuple[Callable[[Scope], Value], ...] = ()
    """A getter for each term that refers to a variable, group or transactional ID, which may never exist."""
    basis: tuple[Callable[[Scope], Value], ...] = ()
    """Getters for record counts, of which at least one must be positive for the condition to be meaningful."""
    counts_losses: bool = False
    outages: tuple[Callable[[Scope], Longest], ...] = ()
    """A getter for each `outage()` and `delay()`."""
    waits: tuple[Callable[[Scope], Value], ...] = ()
    """A getter for each term that depends on `Scope.window`."""
    sources: tuple[Source, ...] = ()
    """Empty if it needs no node's events."""
    unnoticed: tuple[Unnoticed, ...] = ()
    sensitivities: tuple[Sensitivity, ...] = ()
    operator: str = ""
    """Empty unless it compares two values."""
    bound: float | None = None
    """Its right side, if that is a number without a unit."""

    @property
    def is_strict(self) -> bool:
        """Whether its operator is `<` or `>`."""
        return self.operator in _LIMITS

    def subjects_of(self, *functions: str) -> list[str]:
        """Return the subject of each term that has one of some functions. That of a total is empty."""
        return [term.subject for term in self.terms if term.function in functions]

    @property
    def subjects(self) -> set[str]:
        """The names in its terms, such as `p1` for `rate(acked(p1))` and `g` for `lag(group:g)`."""
        ends = {term.chain.end for term in self.terms if term.chain}
        return {term.subject for term in self.terms if term.subject} | ends

    @property
    def covers_scope(self) -> bool:
        """Whether it is evaluated only once, on all records of a check's scope."""
        return any(term.covers_scope for term in self.terms)

    @property
    def reads_isr(self) -> bool:
        """Whether it depends on which replicas are in sync."""
        has_isr_metric = any(name in ISR_METRICS for name in self.subjects_of("metric"))
        return has_isr_metric or any(term.function in ("isr", "isr-full") for term in self.terms)

    @property
    def counts_progress(self) -> bool:
        """Whether a longer wait would change it only through the number of records that were served."""
        return bool(self.sensitivities) and all(side.term.is_progress for side in self.sensitivities)

    @property
    def measures_backlog(self) -> bool:
        """Whether it reads a lag or a count of progress, which catching up changes."""
        return any(side.term.is_progress or side.term.measure == "lag" for side in self.sensitivities)

    def limits_lag(self, scope: Scope) -> bool:
        """Whether a high enough lag makes it false."""
        return any(side.term.measure == "lag" and not side.is_true_at(scope, math.inf) for side in self.sensitivities)

    def limits_backlog(self, scope: Scope) -> bool:
        """Whether it is true once a lag or a latency has fallen to zero."""
        return any(side.term.measure in ("lag", "latency") and side.is_true_at(scope, 0) for side in self.sensitivities)

    def unnoticed_failures(self, scope: Scope) -> set[str]:
        """Return the failed nodes and clients that its values still count, such as a dead member of an ISR."""
        return {name for find in self.unnoticed for name in find(scope.view)} | self._dead_owners(scope)

    def _dead_owners(self, scope: Scope) -> set[str]:
        """Return the failed members that own partitions, if it limits their group's lag. That is going to rise."""
        return {
            name
            for side in self.sensitivities
            if side.term.is_group_lag and not side.is_true_at(scope, math.inf)
            for name in as_owner(scope.view, side.term.name)
        }

    def wait_predicate(self, scope: Scope) -> Callable[[], bool]:
        """Return what ends a wait that begins now. A condition that is already true must outlast unnoticed failures."""
        failed = self.unnoticed_failures(scope) if self.unnoticed and self.is_true(scope) else set()
        return lambda: (
            self.is_true(scope)
            and not (failed and failed & self.unnoticed_failures(scope))
            and not self._dead_owners(scope)
        )

    def missing_nodes(self, scope: Scope) -> set[str]:
        """Return the nodes without whose missing events the condition is unknown now."""
        if scope.unobserved is None:
            return set()
        return {name for source in self.sources for name in source(scope.view, scope.unobserved)}

    def uncertain_outage(self, scope: Scope) -> Longest | None:
        """Return an outage that may have been longer than measured, if that would change the condition."""
        uncertain = [longest for read in self.outages if (longest := read(scope)).uncertainty]
        if missing := [longest for longest in uncertain if longest.is_missing]:
            return missing[0]
        is_decided = not uncertain or self.is_true(scope) == self.is_true(replace(scope, assumes_worst=True))
        return None if is_decided else min(uncertain, key=lambda longest: longest.is_open)

    def depends_on_uncommitted(self, scope: Scope) -> bool:
        """Whether it only limits a delay, and would change if an election dropped the uncommitted records."""
        is_one_limit = len(self.terms) == len(self.outages) == 1
        return is_one_limit and self.is_true(scope) != self.is_true(replace(scope, assumes_least=True))

    def lacks_waits(self, scope: Scope) -> bool:
        """Whether the scope's window has nothing yet for one of its outages, delays or latencies to measure."""
        return not self.tests_absence and any(read(scope) is None for read in self.waits)

    def with_timeouts_as_failures(self, *, wanted: bool) -> Expression:
        """Return the condition of a check that passes if it is `wanted`.

        A send that timed out may be stored, so `failed` leaves it out. Its application got an error all the same, so
        the check must pass both with and without such sends.
        """
        if not self.subjects_of("failed"):
            return self

        def is_true(scope: Scope) -> bool:
            if self.is_true(scope) != wanted:
                return not wanted
            return self.is_true(replace(scope, unknown_as_failed="reported"))

        return replace(self, is_true=is_true, kinds=self.kinds.union(COUNTERS["unknown"]))

    def depends_on_unknown_sends(self, scope: Scope) -> bool:
        """Whether it would change if every send with an unknown outcome had failed."""
        if not self.subjects_of("failed"):
            return False
        return self.is_true(scope) != self.is_true(replace(scope, unknown_as_failed="all"))

    def is_vacuous(self, scope: Scope) -> bool:
        """Whether the condition counts record outcomes, as `failed == 0` does, and there were no records."""
        return bool(self.basis) and not any(read(scope) for read in self.basis)


@dataclass(slots=True)
class _Operand:
    """A parsed value and its dependencies. `text` is its source text, or empty for a constant."""

    value: Callable[[Scope], Value]
    kinds: tuple[str, ...] = ()
    is_sampled: bool = False
    at_end_only: bool = False
    of_running_clients: bool = False
    variables: tuple[str, ...] = ()
    is_none: bool = False
    is_number: bool = False
    needs_insight: bool = False
    in_ms: bool = False
    counts_losses: bool = False
    per_second: Callable[[Scope], Value] | None = None  # the getter for rate() of this value
    text: str = ""
    outage: Callable[[Scope], Longest] | None = None
    call: Call = _NO_CALL
    function: str = ""
    subject: str = ""
    options: tuple[str, ...] = ()
    subject_kind: str = ""
    recent_us: int = 0
    limit: Limit = ""
    source: Source | None = None
    unnoticed: Unnoticed | None = None
    wait_term: WaitTerm | None = None
    constant: float | None = None
    definition: ValueDefinition | None = None
    sent: Callable[[Scope], Value] | None = None  # for a counter, the records that the same clients sent

    @property
    def is_constant(self) -> bool:
        return not (self.kinds or self.variables or self.is_sampled or self.at_end_only)

    @property
    def is_windowed(self) -> bool:
        return self.function in ("outage", "delay", "latency") and not self.recent_us

    def as_term(self) -> Term:
        return Term(
            self.text,
            self.value,
            self.function,
            self.subject,
            self.options,
            self.subject_kind,
            self.in_ms,
            self.recent_us,
            self.limit,
            None if self.wait_term is None else self.wait_term.chain,
            self.call,
        )


_LENGTH_MAX = 2000
_BRACKETS_MAX = 50

_OPERATOR = re.compile(r"\s*(==|!=|<=|>=|<|>|in(?=\s))\s*")
_WORD = re.compile(r"\s*(\$?[A-Za-z_][A-Za-z0-9_-]*|-?\d+(?:\.\d+)?)")
_TERM = re.compile(r"\s*((?P<name>[a-z][a-z-]*)(?:\((?P<argument>[^()]*)\))?)(?![\w(-])")
_DURATION = re.compile(rf"-?{DURATION.pattern}\b")
_SIDE = re.compile(r"\.(?!size\b)([a-z][a-z0-9-]*)")

_CONSTANTS: Mapping[str, Value] = {"none": None, "true": 1, "True": 1, "TRUE": 1, "false": 0, "False": 0, "FALSE": 0}
_LIMITS: Mapping[str, tuple[Limit, Limit]] = {"<": ("upper", "lower"), ">": ("lower", "upper")}
_CALLED = (Argument.PARTITION, Argument.KEY, Argument.RACK, Argument.CLIENT)
_FUNCTIONS = (
    *(name for argument in _CALLED for name in VALUES_OF[argument]),
    "latency",
    "outage",
    "delay",
    "metric",
    "rate",
    "view",
)


def parse_expression(text: str, vocabulary: Vocabulary) -> Expression:
    """Parse a condition. Raises SelectorError if it is malformed or uses an unknown name."""
    if len(text) > _LENGTH_MAX or text.count("(") > _BRACKETS_MAX:
        raise SelectorError(f"{text[:40]!r}... has more than {_LENGTH_MAX} characters or {_BRACKETS_MAX} brackets")
    parser = _Parser(text, vocabulary)
    left = parser.value()
    operator = _OPERATOR.match(text, parser.position)
    if operator is None:
        parser.expect_end()
        expression = _expression(text, [left], lambda scope: bool(left.value(scope)))
        return replace(expression, sensitivities=tuple(_sensitivity(left, _Operand(lambda _: 0), COMPARISONS["!="])))
    parser.position = operator.end()
    right = parser.value()
    parser.expect_end()
    if right.is_none and operator[1] in ("==", "!="):
        wanted = operator[1] == "=="
        expression = _expression(text, [left], lambda scope: is_missing(left.value(scope)) is wanted)
        return replace(expression, tests_absence=True)
    _check_comparable(text, left, operator[1], right)
    compare = COMPARISONS[operator[1]]
    left.limit, right.limit = _LIMITS.get(operator[1][0], ("", ""))
    expression = _expression(text, [left, right], lambda scope: compare(left.value(scope), right.value(scope)))
    of_right = _sensitivity(right, left, lambda own, other: compare(other, own))
    sensitivities = *_sensitivity(left, right, compare), *of_right
    bound = None if right.in_ms else right.constant
    return replace(expression, sensitivities=sensitivities, operator=operator[1], bound=bound)


def _sensitivity(part: _Operand, other: _Operand, compare: Callable[[Value, Value], bool]) -> Iterator[Sensitivity]:
    """Yield how a comparison depends on one side, if a wait can change that side."""
    term = part.wait_term
    is_beside_sent = other.definition is not None and other.definition.name == "sent"
    if term is None or (term.measure == "errors" and is_beside_sent):  # each further failure is a further send
        return

    def is_true_at(scope: Scope, value: Value) -> bool:
        bound = other.value(scope)
        if is_beside_sent and term.measure == "writes" and isinstance(bound, int):
            bound += 1  # for a user's producer, `sent` lacks a waiting record that no broker has seen
        return compare(value, bound)

    yield Sensitivity(part.text, term, part.value, is_true_at, compare, part.in_ms, part.is_windowed)


def _check_comparable(text: str, left: _Operand, operator: str, right: _Operand) -> None:
    """Raise SelectorError for a comparison that can never be true, such as an ISR with a number."""
    if left.is_number != right.is_number:
        raise SelectorError(f"{text!r} compares names with a number: .size counts names, and an empty set is none")
    if left.in_ms != right.in_ms:
        duration, other = (left, right) if left.in_ms else (right, left)
        if duration.is_constant or other.constant is None:
            raise SelectorError(
                f"{text!r} compares a duration with a value that is not a latency, a delay or an outage"
            )
        if number := other.constant:
            raise SelectorError(f"{text!r}: {number} has no unit. Write a duration, such as {number}s or {number}ms")
    if any(
        one.function == "outage" and 0 < (other.constant or 0) * 1000 < OUTAGE_US
        for one, other in ((left, right), (right, left))
    ):
        raise SelectorError(f"{text!r}: an outage lasts at least 1s. Write a limit such as 10s, or use delay()")
    if operator == "in" and left.is_number:
        raise SelectorError(f"{text!r}: `in` needs names, not numbers")
    if operator[0] in "<>" and not left.is_number:
        raise SelectorError(f"{text!r}: names have no order; .size counts them")


def _check_error_filter(names: tuple[str, ...]) -> None:
    """Raise SelectorError for a filter of `errors()` that could never match."""
    apis = [name for name in names if name not in ERROR_NAMES]
    for name in apis:
        if name not in kafka_names():
            raise SelectorError(f"unknown error or API {name!r}{did_you_mean(name, (*ERROR_NAMES, *kafka_names()))}")
    if len(apis) > 1 or len(names) - len(apis) > 1:
        raise SelectorError("errors() takes a client, and at most one error and one API")


def _defined(definition: ValueDefinition, *arguments: object) -> _Operand:
    """Return an entry of the value table, bound to its parsed arguments."""
    read, source = definition.read, source_of(definition)
    unnoticed = UNNOTICED.get((definition.argument, definition.name))
    wait_term = WAIT_TERMS.get((definition.argument, definition.name))
    subject = str(arguments[0]).removeprefix("group:") if arguments else ""
    if wait_term is not None:
        wait_term = wait_term._replace(name=subject)

    def read_failed(scope: Scope) -> Value:
        failed = read(scope.view, *arguments)
        if not (scope.unknown_as_failed and isinstance(failed, int)):
            return failed
        reported_only = scope.unknown_as_failed == "reported"
        return max(failed, client_values.unsuccessful_sends(scope.view, subject, reported_only=reported_only))

    return _Operand(
        read_failed if definition.name == "failed" else lambda scope: read(scope.view, *arguments),
        definition.kinds,
        is_number=definition.is_number,
        in_ms=definition.is_duration,
        needs_insight=definition.needs_insight,
        of_running_clients=definition.of_running_clients,
        definition=definition,
        subject=subject,
        options=tuple(map(str, arguments[1:])),
        wait_term=wait_term,
        source=None if source is None else lambda view, unobserved: source(view, unobserved, *arguments),
        unnoticed=None if unnoticed is None else lambda view: unnoticed(view, *arguments),
    )


def _longest(find: Callable[[OutageTracker, str, str, int, Window], Longest], kind: str, name: str) -> _Operand:
    """Return an outage or a delay of a subject."""

    def measure(scope: Scope) -> Longest:
        assert scope.outages is not None
        return find(scope.outages, kind, name, scope.now_us, scope.window)

    term = WaitTerm("outage" if find is longest_outage else "delay", SUBJECT_KINDS.get(kind, (kind,)), name)
    return _wait(measure, term, kind)


def _through_chain(chain: Chain, fraction: float | None) -> _Operand:
    def measure(scope: Scope) -> Longest:
        assert scope.chains is not None
        return scope.chains.delay(chain, scope.window, fraction)

    return _wait(measure, WaitTerm("delay", SUBJECT_KINDS["client"], chain.source, chain), "chain")


def _wait(measure: Callable[[Scope], Longest], term: WaitTerm, kind: str) -> _Operand:
    """Return a measured wait in milliseconds."""

    def read(scope: Scope) -> Value:
        if scope.outages is None:
            return None
        longest = measure(scope)
        if longest.is_missing:
            return None
        if longest.uncertainty and scope.assumes_worst:
            return math.inf if longest.worst_us is None else longest.worst_us / 1000
        if scope.assumes_least and longest.least_us is not None:
            return longest.least_us / 1000
        return longest.length_us / 1000

    return _Operand(
        read,
        is_sampled=True,
        is_number=True,
        in_ms=True,
        outage=measure,
        subject=term.name,
        subject_kind=kind,
        wait_term=term,
    )


def _latency_ms(scope: Scope, client: str, fraction: float, recent_us: int | None) -> Value:
    """Read the meters, which every cluster has. Only a run's table of waits has a check's window and unsent records."""
    producers = [] if scope.outages is None else scope.outages.sends.named(client)
    if recent_us is None and scope.window != WHOLE_RUN:
        return latency_ms(producers, fraction, scope.now_us, scope.window)
    metered_ms = client_values.latency_ms(
        scope.view, scope.clients, client, fraction, scope.now_us, window_us=recent_us
    )
    if not any(producer.unsent.missed or producer.unsent.waiting_since_us(scope.now_us) for producer in producers):
        return metered_ms
    window = WHOLE_RUN if recent_us is None else Window(scope.now_us - recent_us)
    with_unsent_ms = latency_ms(producers, fraction, scope.now_us, window)
    return max((value for value in (metered_ms, with_unsent_ms) if value is not None), default=None)


def _lost(scope: Scope) -> Value:
    if "lost" in scope.totals:
        return scope.totals["lost"]
    return None if scope.acknowledgements is None else scope.acknowledgements.lost_total()


def _expression(text: str, parts: list[_Operand], is_true: Callable[[Scope], bool]) -> Expression:
    return Expression(
        text=text,
        is_true=is_true,
        kinds=frozenset(kind for part in parts for kind in part.kinds),
        is_sampled=any(part.is_sampled for part in parts),
        at_end_only=any(part.at_end_only for part in parts),
        of_running_clients=any(part.of_running_clients for part in parts),
        variables=tuple(name for part in parts for name in part.variables),
        needs_insight=any(part.needs_insight for part in parts),
        numbers=tuple(part.value for part in parts if part.is_number),
        terms=tuple(part.as_term() for part in parts if part.text),
        has_rate=any(part.function == "rate" for part in parts),
        names=tuple(
            part.value for part in parts if part.variables or part.definition in VALUES_OF[Argument.KEY].values()
        ),
        basis=_basis(parts),
        sources=_sources(parts),
        unnoticed=tuple(part.unnoticed for part in parts if part.unnoticed),
        counts_losses=any(part.counts_losses for part in parts),
        outages=tuple(part.outage for part in parts if part.outage),
        waits=tuple(part.value for part in parts if part.is_windowed),
        constants=tuple(part.value for part in parts if not part.text),
    )


def _sources(parts: list[_Operand]) -> tuple[Source, ...]:
    """Beside a node's value, losses and outages are computed from the nodes' events too, and need all of them."""
    found = tuple(part.source for part in parts if part.source is not None)
    reads_ledger = any(part.at_end_only or part.counts_losses or part.outage for part in parts)
    return (whole_history,) if found and reads_ledger else found


def _basis(parts: list[_Operand]) -> tuple[Callable[[Scope], Value], ...]:
    """Return the counts that a condition needs as evidence.

    `acked == 0` may be exactly what a test expects, but `failed == 0` and `acked == sent` are vacuous without records.
    """
    counters = [(part.definition.name, part) for part in parts if part.definition and part.definition.name in COUNTERS]
    if len(counters) < 2 and all(name not in ("failed", "unknown") for name, _ in counters):
        return ()
    return tuple(read for _, part in counters for read in (part.value, part.sent) if read is not None)


class _Parser:
    """A left-to-right parser of values. `position` is the index of the next character."""

    def __init__(self, text: str, vocabulary: Vocabulary) -> None:
        self.text = text
        self.vocabulary = vocabulary
        self.position = 0

    def expect_end(self) -> None:
        left = self.text[self.position :].strip()
        if left:
            hint = "; a set only has .size" if left.startswith(".") else ""
            hint = "; to compare, write ==" if left.startswith("=") else hint
            raise SelectorError(f"{self.text!r}: {left!r} is not understood{hint}")

    def value(self) -> _Operand:
        start = self.position
        part = self._primary()
        if self.text.startswith(".size", self.position):
            self.position += len(".size")
            inner = part.value
            part.value = lambda scope: size_of(inner(scope))
            part.is_number, part.call = True, _NO_CALL
        if not part.is_constant:
            part.text = self.text[start : self.position].strip()
        return part

    def _primary(self) -> _Operand:
        if (term := _TERM.match(self.text, self.position)) and (extra := self.vocabulary.extra_values.get(term[1])):
            self.position = term.end()
            part = _Operand(lambda _: extra.read(), is_sampled=True, is_number=extra.is_number, in_ms=extra.is_duration)
            return replace(part, call=Call(term["name"], term["argument"] or ""))
        match = _WORD.match(self.text, self.position)
        if match is None:
            left = self.text[self.position :].strip()
            raise SelectorError(
                f"{self.text!r}: expected a value, not {left!r}" if left else f"{self.text!r}: no value at its end"
            )
        word = match[1]
        self.position = match.end()
        if word[0].isdigit() or word[0] == "-":
            number = float(word) if "." in word else int(word)
            if duration := _DURATION.match(self.text, match.start(1)):
                self.position = duration.end()
                number = parse_offset_us(duration[0]) / 1000
            return _Operand(lambda scope: number, is_number=True, in_ms=duration is not None, constant=number)
        if word.startswith("$"):
            return self._variable(word[1:])
        if self.text.startswith("(", self.position):
            part = self._call(word)
        else:
            part = replace(self._name(word), call=Call(word))
        return part if part.is_constant else replace(part, function=word)

    def _variable(self, name: str) -> _Operand:
        side = _SIDE.match(self.text, self.position)
        if side is not None:
            name = f"{name}.{side[1]}"
            self.position = side.end()
        return _Operand(lambda scope: scope.bindings.get(name), variables=(name,))

    def _name(self, word: str) -> _Operand:
        if word in _CONSTANTS:
            constant = _CONSTANTS[word]
            return _Operand(lambda scope: constant, is_none=constant is None, is_number=constant is not None)
        if word == "lost" and self.vocabulary.any_client:
            return _Operand(_lost, LOST_CHANGES, is_number=True, counts_losses=True)
        if word in TOTALS:
            return _Operand(lambda scope: scope.totals.get(word), at_end_only=True, is_number=True)
        definition = VALUES_OF[Argument.NONE].get(word)
        if word in QUORUM_VALUES and word in (*self.vocabulary.nodes, *self.vocabulary.clients):
            definition = None  # these names are not reserved
        if definition is not None:
            part = _defined(definition)
            if word in COUNTERS:
                part.sent = lambda scope: client_values.total(scope.view, "sent")
            return part
        names = (*self.vocabulary.nodes, *self.vocabulary.clients, *STATES)
        if word not in names and word in _FUNCTIONS:
            raise SelectorError(f"{self.text!r}: {word} needs an argument, such as {word}({self._example_for(word)})")
        if word not in names:
            known = (*names, *VALUES_OF[Argument.NONE], *TOTALS, *_FUNCTIONS)
            raise SelectorError(f"unknown name {word!r} in {self.text!r}{did_you_mean(word, known)}")
        return _Operand(lambda scope: word)

    def _example_for(self, function: str) -> str:
        words = self.vocabulary
        client = next(iter(words.clients), "CLIENT")
        if function in VALUES_OF[Argument.PARTITION]:
            return f"{next(iter(words.topics), 'TOPIC')}-0"
        if function in VALUES_OF[Argument.KEY]:
            return "GROUP"
        others = {"latency": f"{client}, p99", "rate": f"acked({client})", "metric": "NAME", "rack": "RACK"}
        return (others | {"view": "NODE"}).get(function, client)

    def _call(self, function: str) -> _Operand:
        if function == "rate":
            return self._rate()
        argument = self._argument(function)
        if function == "view":
            return self._view(argument)
        return replace(self._of_argument(function, argument), call=Call(function, argument))

    def _of_argument(self, function: str, argument: str) -> _Operand:
        if function in PROGRAM_VALUES:
            return self._of_program(function, argument)
        if parse := {"metric": self._metric, "lag": self._lag, "outage": self._outage, "delay": self._delay}.get(
            function
        ):
            return parse(argument)
        if function == "latency" or function in VALUES_OF[Argument.CLIENT]:
            return self._of_client(function, *split_outside_brackets(argument))
        return self._of_cluster(function, argument)

    def _of_cluster(self, function: str, argument: str) -> _Operand:
        if definition := VALUES_OF[Argument.RACK].get(function):
            if argument not in self.vocabulary.racks:
                raise SelectorError(f"unknown rack {argument!r}{did_you_mean(argument, self.vocabulary.racks)}")
            return _defined(definition, argument)
        if definition := VALUES_OF[Argument.KEY].get(function):
            if function == "coordinator":
                check_coordinated(argument)
                return _defined(definition, argument)
            return _defined(definition, self._one_name(function, argument.removeprefix("group:")))
        if definition := VALUES_OF[Argument.PARTITION].get(function):
            return _defined(definition, check_partition(argument, self.vocabulary.topics))
        raise SelectorError(f"unknown value {function}(){did_you_mean(function, _FUNCTIONS)}")

    def _argument(self, function: str) -> str:
        if (end := closing_bracket(self.text, self.position + self.text.startswith("(", self.position))) is None:
            raise SelectorError(f"{self.text!r}: {function}( is not closed")
        argument = self.text[self.position + 1 : end].strip()
        self.position = end + 1
        return argument

    def _one_name(self, function: str, argument: str) -> str:
        """Return the name of a group or a client."""
        if not self._is_one_name(argument):
            raise SelectorError(
                f"{self.text!r}: {function}() takes one name. If that has a comma, put it in double quotes"
            )
        return name_in(argument)

    def _is_one_name(self, text: str) -> bool:
        """A comma before a space or a percentile begins another argument, unless a built-in group has that name."""
        _, *further = split_outside_brackets(text)
        is_list = bool(further) and (", " in text or parse_quantile(further[-1]) is not None)
        return not is_list or any(route.group == text for route in self.vocabulary.routes.values())

    def _of_program(self, function: str, name: str) -> _Operand:
        if name not in self.vocabulary.programs:
            raise SelectorError(f"unknown program {name!r}{did_you_mean(name, self.vocabulary.programs)}")

        def read(scope: Scope) -> Value:
            return None if scope.program_value is None else scope.program_value(function, name)

        return _Operand(read, is_sampled=True, is_number=True, subject=name)

    def _lag(self, argument: str) -> _Operand:
        words = self.vocabulary
        if argument.startswith("group:"):
            return _defined(VALUES_OF[Argument.KEY]["lag"], self._one_name("lag", argument.removeprefix("group:")))
        is_client = argument in words.clients or argument.startswith("client:")
        if not is_client and argument.rpartition("-")[2].isdigit():
            return _defined(VALUES_OF[Argument.PARTITION]["lag"], check_partition(argument, words.topics))
        if not (is_client or words.any_client):
            hint = did_you_mean(argument, words.clients)
            problem = f"expected a partition, such as orders-0, or a client{hint}; for a group, write lag(group:NAME)"
            raise SelectorError(f"lag({argument}): {problem}")
        return _defined(VALUES_OF[Argument.CLIENT]["lag"], self._client(argument))

    def _outage(self, argument: str) -> _Operand:
        kind, name = self._outage_subject(argument)
        return replace(_longest(longest_outage, kind, name), source=self._source_about(kind, name))

    def _source_about(self, kind: str, name: str) -> Source | None:
        """Built-in clients and their groups report on themselves. Any other subject is seen only by the nodes."""
        is_built_in = kind == "group" or (kind == "client" and name in self.vocabulary.clients)
        return None if is_built_in else whole_history

    def _delay(self, argument: str) -> _Operand:
        if argument.startswith("group:") and self._is_one_name(argument.removeprefix("group:")):
            ends, options = [argument], []
        else:
            subject, *options = split_outside_brackets(argument)
            ends = split_outside_brackets(subject, "->")
        fraction = parse_quantile(options[0]) if len(options) == 1 else None
        if options and fraction is None:
            raise SelectorError(
                f"delay({argument}): a comma is followed by one percentile, such as p99. "
                'Put a name with a comma in double quotes, as in group:"a,b"'
            )
        if len(ends) > 1:
            part = _through_chain(self._chain(argument, ends), fraction)
        else:
            kind, name = self._delay_subject(ends[0])
            find = longest_delay if fraction is None else partial(delay_quantile, fraction=fraction)
            part = replace(_longest(find, kind, name), source=self._source_about(kind, name))
        return replace(part, options=tuple(options))

    def _chain(self, argument: str, ends: list[str]) -> Chain:
        if len(ends) > 2 or not all(ends):
            raise SelectorError(f"delay({argument}): name only a chain's two ends, as in delay(shop -> group:billing)")
        source, end = ends[0].removeprefix("client:"), ends[1].removeprefix("client:")
        kind = "group" if end.startswith("group:") else "client"
        try:
            return find_chain(self.vocabulary.routes, source, kind, name_in(end.removeprefix("group:").strip()))
        except SelectorError as error:
            raise SelectorError(f"delay({argument}): {error}") from None

    def _delay_subject(self, argument: str) -> tuple[str, str]:
        words = self.vocabulary
        prefix, _, name = map(str.strip, argument.partition(":"))
        if not (name and prefix in ("group", "client")):
            is_other = argument in (*words.topics, *words.nodes, "controllers") or prefix == "topic"
            if argument not in words.clients and (is_other or not (argument and words.any_client)):
                hint = did_you_mean(argument, words.clients)
                raise SelectorError(f"delay({argument}): expected a client, client:ID or group:NAME{hint}")
            prefix, name = "client", argument
        return prefix, name_in(name)

    def _outage_subject(self, argument: str) -> tuple[str, str]:
        """Return the kind and the name of the subject of `outage()`."""
        words = self.vocabulary
        prefix, _, name = map(str.strip, argument.partition(":"))
        if name and prefix in ("group", "client", "topic"):
            return prefix, self._one_name("outage", name)
        if argument in words.dedicated_controllers:
            raise SelectorError(f"outage({argument}): {argument} is not a broker; write outage(controllers)")
        known = {"client": words.clients, "controllers": ("controllers",), "broker": words.nodes, "topic": words.topics}
        kinds = [kind for kind, names in known.items() if argument in names]
        if kinds == ["client", "topic"]:
            raise SelectorError(f"outage({argument}) is ambiguous: write client:{argument} or topic:{argument}")
        if kinds:
            return kinds[0], argument
        topic, _, number = argument.rpartition("-")
        if is_internal_topic(topic if number.isdigit() else argument):  # they are created on demand
            return "partition" if number.isdigit() else "topic", argument
        if number.isdigit() and topic in words.topics:
            return "partition", str(check_partition(argument, words.topics))
        if argument and words.any_client:
            return "client", argument
        hint = did_you_mean(argument, [name for names in known.values() for name in names])
        expected = "a client, group:NAME, a topic, a partition, a broker or controllers"
        raise SelectorError(f"outage({argument}): expected {expected}{hint}")

    def _client(self, name: str) -> str:
        words = self.vocabulary
        if not (name in words.clients or name.startswith("client:") or (name and words.any_client)):
            raise SelectorError(f"unknown client {name!r}{did_you_mean(name, words.clients)}")
        return name_in(name.removeprefix("client:"))

    def _of_client(self, function: str, name: str, *options: str) -> _Operand:
        client = self._client(name)
        if function == "latency":
            return self._latency(client, options)
        is_program = any(program in (client, client.rpartition("-")[0]) for program in self.vocabulary.programs)
        first = self.vocabulary.instances_of(client)[0]

        def reading(read: Callable[[Scope], Value]) -> Callable[[Scope], Value]:
            """Default to 0 for a built-in workload that has not started. Other clients' values stay unknown."""
            return lambda scope: (read(scope) or 0) if first in scope.view.declared and not is_program else read(scope)

        if function == "unanswered" and len(options) == 1:
            return self._unanswered_by(client, options[0])
        if function == "errors":
            _check_error_filter(options)
        elif options:
            raise SelectorError(f"{self.text!r}: {function}() takes one client")
        part = _defined(VALUES_OF[Argument.CLIENT][function], client, *options)
        part.value = reading(part.value)
        part.source = self._source_about("client", client) or part.source
        if function in COUNTERS:
            part.sent = lambda scope: client_values.count(scope.view, client, "sent")
        if function in ("acked", "consumed"):
            part.per_second = reading(lambda scope: client_values.rate(scope.view, client, function, scope.now_us))
        return part

    def _unanswered_by(self, client: str, brokers: str) -> _Operand:
        words, selector = self.vocabulary, parse_selector(brokers)
        check_selector(selector, words.nodes, words.topics, words.racks)
        if "$" in brokers or "rest" in (part.text for part in parts_of(selector) if isinstance(part, Name)):
            raise SelectorError(f"{self.text!r}: name the brokers by their roles, as in leader(orders-0)")
        part = _defined(VALUES_OF[Argument.CLIENT]["unanswered"], client)
        part.value = lambda scope: unanswered(scope.view, client, resolve(selector, scope.view, rng=Random(0)))
        return part

    def _latency(self, client: str, options: tuple[str, ...]) -> _Operand:
        fraction = parse_quantile(options[0]) if 1 <= len(options) <= 2 else None
        if fraction is None:
            raise SelectorError(
                f"{self.text!r}: write latency({client}, p99), or latency({client}, p99, 5s) for the last 5 s"
            )
        try:
            window_us = parse_duration_us(options[1]) if options[1:] else None
        except ValueError as error:
            raise SelectorError(f"{self.text!r}: {error}") from None
        if window_us is not None and not US_PER_SECOND <= window_us <= TIMER_WINDOW_US_MAX:
            raise SelectorError(f"{self.text!r}: the window must be from 1s to {TIMER_WINDOW_US_MAX // US_PER_SECOND}s")
        return _Operand(
            lambda scope: _latency_ms(scope, client, fraction, window_us),
            recent_us=window_us or 0,
            is_sampled=True,
            is_number=True,
            in_ms=True,
            of_running_clients=window_us is not None,
            subject=client,
            options=options,
            wait_term=WaitTerm("latency", ("producer",), client),
            source=self._source_about("client", client),
        )

    def _metric(self, argument: str) -> _Operand:
        arguments = [each.strip() for each in argument.split(",")]
        metric, selection = parse_metric(arguments, self.vocabulary.nodes, self.vocabulary.topics)
        part = _Operand(lambda scope: metric.value(scope.view, scope.now_us, selection), metric.kinds, is_number=True)
        part.needs_insight, part.source = bool(metric.kinds), whole_history
        part.subject, part.options = metric.name, tuple(arguments[1:])
        part.unnoticed = UNNOTICED_IN_METRIC.get(metric.name)
        part.wait_term = metric_term(metric.name, selection)
        part.in_ms = part.of_running_clients = isinstance(metric, LatencyMetric)
        if part.in_ms and part.wait_term is None:
            part.wait_term = WaitTerm("latency", kinds=())  # no outage tracks these waits, but a skip can lengthen them
        part.is_sampled = part.in_ms or (isinstance(metric, Gauge) and metric.changes_with_time)
        if isinstance(metric, Counter):
            part.per_second = lambda scope: metric.rate(scope.view, scope.now_us, selection)
        return part

    def _rate(self) -> _Operand:
        self.position += 1
        inner = self.value()
        if not self.text.startswith(")", self.position):
            raise SelectorError(f"{self.text!r}: rate( is not closed")
        self.position += 1
        per_second = inner.per_second
        if per_second is None:
            raise SelectorError(f"{self.text!r}: rate() counts acked(CLIENT), consumed(CLIENT) or a counter's metric()")

        def rate(scope: Scope) -> Value:
            return None if scope.now_us - RATE_WINDOW_US < scope.began_us else per_second(scope)

        return _Operand(
            rate,
            is_sampled=True,
            is_number=True,
            call=Call(f"rate({inner.call.name})", inner.call.argument),
            subject=inner.subject,
            of_running_clients=True,
            needs_insight=inner.needs_insight,
            source=inner.source,
        )

    def _view(self, node: str) -> _Operand:
        if node not in self.vocabulary.nodes:
            raise SelectorError(f"unknown node {node!r}{did_you_mean(node, self.vocabulary.nodes)}")
        if not self.text.startswith(".", self.position):
            raise SelectorError(f"{self.text!r}: view({node}) needs a value, such as view({node}).leader(orders-0)")
        self.position += 1
        match = _WORD.match(self.text, self.position)
        word = "" if match is None else match[1]
        self.position += len(word)
        of_node, of_replica = VALUES_OF[Argument.NODE], VALUES_OF[Argument.REPLICA]
        if word in of_node:
            return _defined(of_node[word], node)
        if word not in of_replica:
            raise SelectorError(f"a node has no {word!r}{did_you_mean(word, (*of_replica, *of_node))}")
        return _defined(of_replica[word], node, check_partition(self._argument(word), self.vocabulary.topics))
