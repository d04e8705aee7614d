"""Generates the standard failures of a scenario. Each case is an ordinary variant, whose name begins with its kind.

The caller chooses the brokers that fail, `failure_targets` the zones and members, and `failure_windows` the moments
that a case waits for. Each case lasts until it has settled.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import product
from math import ceil
from typing import Any, NamedTuple

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.wording import listed
from fencepost.base.config.configs import Configs
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.failures import FAILURE_STEP, KINDS, NO_FAILURE, UNDER, Failures, StandardKind
from fencepost.scenario.language.keys.scenario import SETTLED, check_schema
from fencepost.scenario.language.planning import failure_targets as targets
from fencepost.scenario.language.planning import failure_windows as windows
from fencepost.scenario.language.planning import imported_cases
from fencepost.scenario.language.planning.broker_targets import BrokerChoice
from fencepost.scenario.language.planning.failure_documents import without_failure, without_under
from fencepost.scenario.language.planning.failure_own_steps import later_halts, started_clients, topic_size
from fencepost.scenario.language.planning.failure_targets import Target, Zone
from fencepost.scenario.language.planning.failure_windows import Window
from fencepost.scenario.language.planning.plan import Plan, PlannedCheck
from fencepost.scenario.language.planning.startup import startup_end_us

SEEDS = 3
"""How many seeds each case runs on."""

LAG_US = 2 * US_PER_SECOND
"""How long replication stalls before a crash, to show what acks=0 or acks=1 can lose."""

_AT_US = 2 * US_PER_SECOND
_JITTER_US = 3 * US_PER_SECOND
"""The longest of the usual heartbeat intervals, so that a failure can come at any phase of one."""
_OPENING_US = 4_500_000
"""How long before its connections fall silent a producer that sends rarely begins to open them.

That takes up to 2 s, and a seed may halve the distance between the two steps.
"""
_FIRST_COMMIT_US = 5 * US_PER_SECOND
_KUBERNETES_SHARE = 0.25
_WINDOW_WAIT_US = 10 * US_PER_SECOND
_HEARTBEAT_APIS = ["Heartbeat", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat"]
_ALL_LINKS = "brokers -> brokers"
_REHEARSAL = "rehearsal-of-failures"
_HARMLESS_FAULT = {"slow": _ALL_LINKS, "latency": "1ms", "for": "1ms", "optional": True}
"""The scenario's own steps may heal the failure, or follow its end."""
_NAME = re.compile(r"\w[\w.-]*")
_EVERY_CASE = {"timer-phases": "varied", "overtime": True}

Step = dict[str, Any]


@dataclass(frozen=True)
class FailureCase:
    """One kind of failure with one target. `patch` makes the scenario that case."""

    name: str
    kind: StandardKind
    patch: Document
    lags: bool = False
    """Whether the followers lag before the failure. Such a case has no checks on waits."""
    notes: tuple[str, ...] = ()
    """What the case assumes, for the result."""
    is_spare: bool = False
    """Whether followers lag behind writers that all have acks=all."""
    verdicts: Mapping[str, str] = field(default_factory=dict)
    broker: str = ""
    """The name of its target, if that is one of the chosen brokers."""

    @property
    def variant(self) -> Document:
        """Its entry in `variants`."""
        return {"failure": self.kind, "patch": self.patch} | ({"verdicts": {**self.verdicts}} if self.verdicts else {})


class Rehearsal(NamedTuple):
    """A case without a failure, which shows what the brokers do. A failure would begin between the two times."""

    case: FailureCase
    first_us: int
    last_us: int
    kinds: Collection[StandardKind]
    """The kinds whose targets it chooses."""
    checked_names: frozenset[str]
    """The names in the checks. No other broker, partition or instance can stand in for one of these."""


@dataclass(frozen=True)
class StandardFailures:
    """The cases of a scenario, and the reason for each kind of `all` that does not apply."""

    cases: Sequence[FailureCase] = ()
    left_out: Mapping[StandardKind, str] = field(default_factory=dict)
    spare_cases: Sequence[FailureCase] = ()
    """The cases with lagging followers whose writers have acks=all. They serve to compare other values."""
    is_all: bool = False
    under: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The kinds of each check that applies only to some."""
    rehearsal: Rehearsal | None = None

    @property
    def brokers(self) -> set[str]:
        """The names of the chosen brokers."""
        return {case.broker for case in self.cases if case.broker}


@dataclass(frozen=True)
class _Failure:
    """A case before it has a time. `action` is the step `failure`."""

    target: str
    action: Step
    lasts_us: int = 0
    """When the step ends, if it does so by itself."""
    further_steps: Sequence[Step] = ()
    changes: Document = field(default_factory=dict)
    lags: bool = False
    notes: Sequence[str] = ()
    copier: str = ""
    """The copier whose output alone lags, on the link `stalled`."""
    stalled: str = _ALL_LINKS
    window: Window | None = None
    racing_member: str = ""
    """A member whose session expires only if the failure comes as its heartbeat is due. The failure waits for that."""
    broker: str = ""

    def within(self, window: Window) -> _Failure:
        """Return the same failure, which waits for a window."""
        return replace(self, target=f"{self.target}-{window.name}".removeprefix("-"), window=window)


def time_text(time_us: int) -> str:
    """Return a duration as a scenario writes it, without rounding."""
    unit, size = next(pair for pair in (("s", US_PER_SECOND), ("ms", 1000), ("us", 1)) if time_us % pair[1] == 0)
    return f"{time_us // size}{unit}"


def lag_step(crash_us: int, lag_us: int = LAG_US, link: str = _ALL_LINKS) -> Step:
    """Return the step that stalls replication until just after a crash."""
    times = {"at": time_text(crash_us - lag_us), "for": time_text(lag_us + 100_000)}
    return {"id": "followers-lag", "hold": link, "apis": ["Fetch"], **times}


def _kind_options(kind: StandardKind, numbers_us: Mapping[str, int]) -> Step:
    """Return the keys of a kind's step, apart from its verb."""
    return {key: time_text(time_us) for key, time_us in numbers_us.items()} | dict(KINDS[kind].options)


def generate(plan: Plan, wanted: Failures, document: Document, brokers: BrokerChoice) -> StandardFailures:
    """Return the cases for a document. `plan` is its plan with a placeholder for the failure at 0s.

    Raises ScenarioError if a listed kind does not apply, or a check could not see a failure.
    """
    if plan.programs:
        raise ScenarioError(
            ["failures: it needs built-in clients. To break things around a program, use fencepost test"]
        )
    if plan.scenario.overtime is False:
        raise ScenarioError(["overtime: `failures` needs it, to see how long each wait lasts: remove overtime: false"])
    under = {check.id: check.under for check in check_schema(document).expect if check.under}
    generator = _Generator(plan, wanted, document, under, brokers(plan))
    generator.require_started_clients()
    generator.require_load()
    chosen = wanted.named_kinds | {name for name, kind in KINDS.items() if kind.is_in_all and wanted.is_all}
    chosen.update(NO_FAILURE for kinds in under.values() if NO_FAILURE in kinds)
    left_out = {kind: reason for kind in KINDS if kind in chosen and (reason := generator.obstacle(kind))}
    if needed := [kind for kind in left_out if kind in wanted.named_kinds]:
        raise ScenarioError([f"failures: {kind} does not apply: {left_out[kind]}" for kind in needed])
    _require_tried(under, chosen, left_out)
    cases = [case for kind in KINDS if kind in chosen and kind not in left_out for case in generator.cases(kind)]
    spare = [case for case in cases if case.is_spare]
    needed_cases = [case for case in cases if not case.is_spare]
    rehearsal = generator.rehearsal(chosen - left_out.keys())
    return StandardFailures(needed_cases, left_out, spare, wanted.is_all, under, rehearsal)


def _require_tried(under: Mapping[str, Sequence[str]], chosen: Collection[str], left_out: Mapping[str, str]) -> None:
    """A check would seem to hold under a kind that never ran."""
    problems = []
    for check, kinds in under.items():
        for kind in kinds:
            if kind in left_out:
                problems.append(f"expect/{check}/under: {kind} is not tried, because {left_out[kind]}: remove it here")
            elif kind not in chosen:
                problems.append(f"expect/{check}/under: {kind} is not tried: add it to `failures`, or remove it here")
    if problems:
        raise ScenarioError(problems)


class _Generator:
    def __init__(
        self,
        plan: Plan,
        wanted: Failures,
        document: Document,
        under: Mapping[str, Sequence[str]],
        brokers: Sequence[Target],
    ) -> None:
        self._plan, self._wanted, self._document, self._under = plan, wanted, document, under
        self._round_us, self._sparse = targets.round_us(plan), targets.sparse_producers(plan)
        configs = Configs.of({**plan.cluster.presets, **plan.cluster.properties}, plan.cluster.profile)
        self._clients = targets.running_clients(plan)
        self._jitter_us = plan.scenario.step_jitter if "step-jitter" in document else _JITTER_US
        self._lag_us = min(LAG_US, configs.integer("replica.lag.time.max.ms") * 1000 // 2)
        self._at_us = wanted.at or self._settled_us(configs)
        self._brokers = brokers

    def _settled_us(self, configs: Configs) -> int:
        """Return when every client has started, and every new group has joined and committed once."""
        started_us = max((client.starts for client in self._clients.values()), default=0)
        if started_clients(self._plan):  # a seed may delay that step more than the failure
            started_us += self._jitter_us
        joined_us = startup_end_us(self._plan)
        has_new_group = joined_us > 0
        warm_up_us = joined_us + _FIRST_COMMIT_US if has_new_group else _AT_US
        if any(client.share_group for client in self._clients.values()):  # its second heartbeat brings an assignment
            warm_up_us = max(warm_up_us, configs.integer("group.share.heartbeat.interval.ms") * 1000 + _AT_US)
        return started_us + warm_up_us

    def require_started_clients(self) -> None:
        """Raise ScenarioError if a limit might hold only because a client starts after the failure."""
        started, at = started_clients(self._plan), time_text(self._at_us)
        problems = []
        for name, client in self._plan.stated_clients.items():
            if client.starts >= self._at_us:
                problems.append(f"failures/at: {name} has not started by {at}: write a later time, or leave it out")
            elif client.joins_later and name in started and self._wanted.at is None:
                problems.append(f"clients/{name}: it may start after the failures: write starts, or set failures/at")
        if problems:
            raise ScenarioError(problems)

    def require_load(self) -> None:
        """Raise ScenarioError if a limit would hold only because the records have all been sent before the failure."""
        producers = {name: client for name, client in self._plan.stated_clients.items() if client.produce}
        failed_us = self._at_us + self._jitter_us + self._round_us
        finished = [
            name
            for name, client in producers.items()
            if client.count and client.starts + client.count / client.rate * US_PER_SECOND < failed_us
        ]
        checked = {subject for check in self._plan.checks if check.expression for subject in check.expression.subjects}
        if needed := finished if len(finished) == len(producers) else sorted(checked.intersection(finished)):
            problem = "its count ends before the failures begin: leave out count, or lower the rate"
            raise ScenarioError([f"clients/{name}: {problem}" for name in needed])

    def obstacle(self, kind: StandardKind) -> str:
        """Return why a kind does not apply, or nothing."""
        victim = KINDS[kind].victim
        if victim == "zone" and not any(broker.rack for broker in self._plan.cluster.brokers):
            racks = targets.racks_without_nodes(self._plan)
            return (
                f"no broker has a rack, although a client is in {listed(list(racks))}"
                if racks
                else "no broker has a rack"
            )
        if not self._clients and (victim == "all-clients" or KINDS[kind].verb == "blackhole"):
            return "the scenario has no client"
        if victim == "disk" and not self._plan.cluster.log_dirs.has_several:
            return "the brokers have only one directory in log.dirs"
        if victim == "deployment" and not targets.deployments(self._plan):
            return "no client is in a group"
        if victim == "member" and not targets.group_members(self._plan):
            return "no client is in a group"
        return ""

    def cases(self, kind: StandardKind) -> list[FailureCase]:
        """Return the cases of a kind that applies."""
        if kind == NO_FAILURE:
            return [self._without_failure()]
        failures = [self._with_racing_member(kind, failure) for failure in self._failures(kind)]
        if KINDS[kind].has_lagging_cases:
            failures += list(self._lagging(kind, failures))
        is_brief = imported_cases.needs_only_findings(self._plan, kind)
        if KINDS[kind].has_aimed_cases and not is_brief:
            failures += self._aimed(kind)
        cases = [self._case(kind, failure) for failure in failures]
        if is_brief and KINDS[kind].victim == "disk":  # no source says which replicas a real disk has, so one suffices
            return [case for case in cases if imported_cases.is_reported(self._plan, case.name)] or cases
        return cases

    def rehearsal(self, kinds: Collection[StandardKind]) -> Rehearsal | None:
        """Return the rehearsal for some kinds, unless none of them has a choice of brokers."""
        of_one_broker = (kind for kind in kinds if KINDS[kind].victim in ("broker", "disk"))
        choosing = [kind for kind in of_one_broker if not imported_cases.targets(self._plan, kind)]
        if not choosing:
            return None
        steps: list[Step] = [
            {"id": FAILURE_STEP, "at": time_text(self._at_us), **_HARMLESS_FAULT},
            {"id": "clients-ready", "after": f"{FAILURE_STEP} + {time_text(self._round_us)}", "note": "It may settle."},
            *(_first_records(name, records, FAILURE_STEP) for name, records in self._sparse.items()),
        ]
        patch = self._settling_after(steps) | self._with_only([], {})
        last_us = max(self._at_us, self._lag_us + US_PER_SECOND) + self._jitter_us
        names = frozenset(name for check in self._plan.checks for name in _names_in(check))
        return Rehearsal(FailureCase(_REHEARSAL, NO_FAILURE, patch), self._at_us, last_us, choosing, names)

    def _settling_after(self, steps: Sequence[Step]) -> Document:
        """Return the patch that adds some steps, varies their times, and keeps the load until the run has settled."""
        patch = {"duration": SETTLED, "steps": {step["id"]: step for step in steps}}
        return patch | self._unless_stated({"step-jitter": time_text(_JITTER_US), **_EVERY_CASE})

    def _with_racing_member(self, kind: StandardKind, failure: _Failure) -> _Failure:
        """Three seeds would often miss the phase of a heartbeat at which a silence outlasts a session."""
        silent: list[str] = []
        if KINDS[kind].victim == "all-clients":
            silent = [target.name for target in targets.member_targets(self._plan)]
        elif KINDS[kind].victim == "member" and KINDS[kind].verb == "pause":
            silent = [failure.target]
        racing = windows.racing_members(self._plan, silent, failure.lasts_us)
        return replace(failure, racing_member=racing[0]) if racing else failure

    def _aimed(self, kind: StandardKind) -> Iterator[_Failure]:
        plan, verb = self._plan, KINDS[kind].verb
        match KINDS[kind].victim:
            case "broker":
                for target, window in windows.of_brokers(plan, keeps_leader=verb == "blackhole"):
                    yield self._failure_of(kind, target).within(window)
            case "zone":
                for zone in targets.zones(plan):
                    yield from map(self._zone_loss(kind, zone).within, windows.of_zone(plan, zone))
            case "member":
                for target in targets.member_targets(plan):
                    own = windows.of_member(plan, target.name, is_crash=verb == "kill")
                    yield from map(self._failure_of(kind, target).within, own)

    def _lagging(self, kind: StandardKind, failures: Sequence[_Failure]) -> Iterator[_Failure]:
        if self._replicating_producers():
            lagging = (failure for failure in failures if self._hits_brokers(kind, failure))
            yield from (replace(failure, target=f"{failure.target}-lagging", lags=True) for failure in lagging)
        for name, client in self._plan.stated_clients.items():
            if client.is_plain_copier and self._is_replicated(client.to):
                yield from self._with_lagging_output(kind, name, client)

    def _with_lagging_output(self, kind: StandardKind, name: str, copier: Client) -> Iterator[_Failure]:
        """Yield the crashes of the leaders of a copier's output, whose followers lag.

        The responses are held, because a fetch that is already waiting would replicate the next batch.
        """
        if KINDS[kind].victim == "broker":
            partition = f"{copier.to}-{targets.written_partitions(self._plan, copier)[0]}"
            link, crash = f"leader({partition}) -> followers({partition})", self._step(kind, f"leader({partition})")
            yield _Failure(f"{name}-lagging", crash, lags=True, copier=name, stalled=link)
        elif KINDS[kind].victim == "zone":
            for failure in self._failures(kind):
                racks = self._plan.cluster.racks
                if brokers := [one for one in targets.first_brokers(self._plan) if racks.get(one) == failure.target]:
                    target, link = f"{failure.target}-{name}-lagging", f"{', '.join(brokers)} -> brokers"
                    yield replace(failure, target=target, lags=True, copier=name, stalled=link)

    def _has_weak_acks(self, failure: _Failure) -> bool:
        """Whether a record can count as acknowledged before a lagging follower has it."""
        writers = [self._plan.stated_clients[failure.copier]] if failure.copier else self._replicating_producers()
        return any(client.acks != "all" for client in writers)

    def _replicating_producers(self) -> list[Client]:
        return [client for client in self._clients.values() if self._is_replicated(client.produce)]

    def _is_replicated(self, topic: str | None) -> bool:
        return topic_size(self._plan, topic).replication_factor > 1

    def _hits_brokers(self, kind: StandardKind, failure: _Failure) -> bool:
        racks = {broker.rack for broker in self._plan.cluster.brokers if not broker.joins_later}
        return KINDS[kind].victim != "zone" or failure.target in racks

    def _step(self, kind: StandardKind, selector: str | list[str]) -> Step:
        argument = KINDS[kind].argument.format(selector) or selector
        return {KINDS[kind].verb: argument, **_kind_options(kind, self._wanted.numbers_us(kind))}

    def _failure_of(self, kind: StandardKind, target: Target) -> _Failure:
        action = self._step(kind, target.selector) | ({"optional": True} if target.is_optional else {})
        return _Failure(target.name, action, self._wanted.numbers_us(kind).get("for", 0))

    def _failures(self, kind: StandardKind) -> Iterator[_Failure]:
        plan, numbers_us = self._plan, self._wanted.numbers_us(kind)
        of_import = imported_cases.targets(plan, kind)
        match KINDS[kind].victim:
            case "broker":
                for target in of_import or self._brokers:
                    yield replace(self._failure_of(kind, target), broker=target.name)
            case "disk":
                directories = enumerate(plan.cluster.log_dirs.paths, 1)
                for target, (number, path) in product(of_import or self._brokers, directories):
                    action = self._failure_of(kind, target).action | {"directory": path}
                    yield _Failure(f"{target.name}-{number}", action, broker=target.name)
            case "controller":
                yield from (self._failure_of(kind, target) for target in of_import or [Target("", "active-controller")])
            case "all-nodes":
                yield self._failure_of(kind, Target("", "nodes"))
            case "all-clients":
                yield self._failure_of(kind, Target("", "clients"))
            case "zone":
                yield from (self._zone_loss(kind, zone) for zone in targets.zones(plan))
            case "all-brokers":
                brokers = targets.first_brokers(plan)
                selector = "brokers" if len(brokers) == len(plan.cluster.brokers) else brokers
                roll_us = (numbers_us.get("down", 0) + US_PER_SECOND) * len(brokers)
                yield _Failure("", self._step(kind, selector), numbers_us.get("for", roll_us))
            case "member":
                yield from (self._failure_of(kind, target) for target in targets.member_targets(plan))
            case "deployment":
                yield from (self._deployment(kind, name, count) for name, count in targets.deployments(plan).items())

    def _zone_loss(self, kind: StandardKind, zone: Zone) -> _Failure:
        action, is_silent = self._step(kind, [*zone.nodes, *zone.clients]), KINDS[kind].verb == "isolate"
        further = []
        if zone.clients and is_silent:  # they are cut off by then, so nobody sees their connections close
            further = [{"id": "lost-clients", "after": FAILURE_STEP, "kill": list(zone.clients), "lost": True}]
        elif zone.clients and "for" not in action:
            action["lost"] = True
        note = ""
        if zone.survivors:
            owners = listed([self._plan.stated_name(name) for name in zone.survivors])
            kept = "one" if len(zone.survivors) == 1 else "one of each"
            note = f"Zone {zone.name} holds every instance of {owners}, so {kept} keeps working from outside it."
            action["note"] = note
        strays = targets.racks_without_nodes(self._plan).items()
        notes = [note, *(f"Rack {rack} of {listed(names)} has no node." for rack, names in strays)]
        return _Failure(zone.name, action, self._wanted.numbers_us(kind).get("for", 0), further, notes=notes)

    def _deployment(self, kind: StandardKind, name: str, count: int) -> _Failure:
        at_once = ceil(count * _KUBERNETES_SHARE) + int(count * _KUBERNETES_SHARE)
        lasts_us, action = ceil(count / at_once) * self._wanted.numbers_us(kind)["up"], self._step(kind, name)
        client = self._plan.stated_clients[name]
        changes = {} if client.instances else {"clients": {name: {"instances": 1}}}
        return _Failure(name, action, lasts_us, changes=changes)

    def _case(self, kind: StandardKind, failure: _Failure) -> FailureCase:
        at_us = max(self._at_us, self._lag_us + US_PER_SECOND) if failure.lags else self._at_us
        if failure.copier:  # it must have joined and committed before its input is held back
            at_us = self._at_us + 2 * self._lag_us
        sparse = {} if failure.window else self._sparse
        needs_connections = KINDS[kind].verb == "blackhole" and failure.window is None
        if needs_connections:
            connecting_us = _OPENING_US + US_PER_SECOND // 2 if sparse else _AT_US
            at_us = max(at_us, connecting_us + max(client.starts for client in self._clients.values()))
            failure = self._allowing_unused_broker(failure)
        steps = [{"id": FAILURE_STEP, "at": time_text(at_us), **failure.action}, *failure.further_steps]
        if failure.lags:  # the crash follows this step, so that a seed moves both
            steps[0] = {"id": FAILURE_STEP, "after": f"followers-lag + {time_text(self._lag_us)}", **failure.action}
            steps[:0] = self._lag_steps(failure, at_us)
        if failure.window is not None:
            steps[:1] = self._window_steps(failure.action, failure.window, at_us)
        if failure.racing_member:
            steps[:1] = _heartbeat_steps(failure, at_us)
        steps += (_first_records(name, records, steps[0]["id"]) for name, records in sparse.items())
        if needs_connections:
            steps += (_opening_records(name, records, at_us) for name, records in sparse.items())
        steps = imported_cases.with_erased_storage(self._plan, steps)
        patch = self._settling_after([*steps, *self._least_duration()]) | failure.changes
        if KINDS[kind].verb == "kill" and KINDS[kind].victim != "member":  # the failure may take such a step's target
            patch["steps"] |= {step: {"optional": True} for step in later_halts(self._plan, at_us)}
        name = f"{kind}-{failure.target}".removesuffix("-")
        checks = [check for check in self._checks_under(kind) if _is_about_records(check) or not failure.lags]
        if not failure.lags:
            self._require_scopes(checks, name, at_us, at_us + self._jitter_us + failure.lasts_us)
        patch |= self._with_only(checks, self._moved_scopes(checks, failure, at_us))
        notes = list(failure.notes)
        if failure.window is not None and (slow := failure.window.slow_member):
            owner = self._plan.stated_name(slow)
            notes.append(f"So that an automatic commit falls into its work, {owner} is slow before an -at-work crash.")
        if sparse:
            notes.append(f"So that no failure falls between two records, {listed(list(sparse))} sent some as it began.")
        is_spare = failure.lags and not self._has_weak_acks(failure)
        verdicts = imported_cases.verdicts(self._plan, kind, checks)
        return FailureCase(
            name, kind, patch, failure.lags, tuple(filter(None, notes)), is_spare, verdicts, failure.broker
        )

    def _allowing_unused_broker(self, failure: _Failure) -> _Failure:
        """Return a failure of connections that may hit nothing, if the clients may do without its broker."""
        may_run_out = any(self._plan.stated_clients[name].count for name in self._sparse)
        if may_run_out or not targets.may_have_unused_broker(self._plan):
            return failure
        return replace(failure, action=failure.action | {"optional": True})

    def _window_wait_us(self, window: Window) -> int:
        return _WINDOW_WAIT_US + 2 * (self._round_us + window.slow_work_us)

    def _window_steps(self, action: Step, window: Window, at_us: int) -> list[Step]:
        """Return the steps of a failure that waits for a window. An idle target has none, and fails all the same."""
        trigger = {"when": window.condition, "timeout": time_text(self._window_wait_us(window)), "on-timeout": "fire"}
        if not window.slow_member:
            ready = {"id": "clients-ready", "at": time_text(at_us), "note": "The failure waits for its moment."}
            return [ready, {"id": FAILURE_STEP, "after": "clients-ready", **trigger, **action}]
        slow = {"client": window.slow_member, "work": time_text(window.slow_work_us)}
        usual = slow | {"work": time_text(self._plan.clients[window.slow_member].work)}
        return [
            {"id": "slow-work", "at": time_text(at_us), "reconfigure": slow},
            {"id": FAILURE_STEP, "after": "slow-work", **trigger, **action},
            {"id": "usual-work", "after": FAILURE_STEP, "reconfigure": usual},
        ]

    def _least_duration(self) -> list[Step]:
        """A stated duration is the least that a case has, and a run settles only after its last step."""
        stated = self._document.get("duration", SETTLED)
        return [] if stated == SETTLED else [{"id": "stated-duration", "at": stated, "note": "The run may settle now."}]

    def _without_failure(self) -> FailureCase:
        """Return the case that has only the scenario's own steps. It omits what refers to the failure."""
        stated = self._document | {"expect": [without_under(check) for check in self._document.get("expect", [])]}
        kept = without_failure(stated)
        kept_ids = {check["id"] for check in kept["expect"]}
        if dependent := [name for name, kinds in self._under.items() if NO_FAILURE in kinds and name not in kept_ids]:
            problem = f"{NO_FAILURE} has no step {FAILURE_STEP}, to which this check refers: remove one of the two"
            raise ScenarioError([f"expect/{name}/under: {problem}" for name in dependent])
        checks = [check for check in self._checks_under(NO_FAILURE) if check.id in kept_ids]
        omitted = [step["id"] for step in stated.get("steps", []) if step not in kept["steps"]]
        steps = dict.fromkeys(omitted) | {step["id"]: step for step in self._least_duration()}
        patch = {"duration": SETTLED, **({"steps": steps} if steps else {}), **self._unless_stated(_EVERY_CASE)}
        return FailureCase(NO_FAILURE, NO_FAILURE, patch | self._with_only(checks, {}))

    def _unless_stated(self, defaults: Document) -> Document:
        return {key: value for key, value in defaults.items() if key not in self._document}

    def _checks_under(self, kind: StandardKind) -> list[PlannedCheck]:
        checks = (check for check in self._plan.checks if kind in self._under.get(check.id, [kind]))
        return [check for check in checks if not imported_cases.is_exempt(self._plan, kind, check)]

    def _with_only(self, checks: Sequence[PlannedCheck], scopes: Mapping[str, Document]) -> Document:
        """Return the patch that removes all other checks. A case is an ordinary scenario, so it has no `under`."""
        kept = {check.id for check in checks}
        changes: Document = {check.id: None for check in self._plan.checks if check.id not in kept}
        changes |= {name: {UNDER: None} for name in self._under if name in kept}
        changes |= {name: changes.get(name, {}) | scope for name, scope in scopes.items()}
        return {"expect": changes} if changes else {}

    def _moved_scopes(self, checks: Sequence[PlannedCheck], failure: _Failure, at_us: int) -> dict[str, Document]:
        """Return a new scope for each check that could end while a failure waits for its window or a heartbeat.

        Such a scope ends as long after the failure as it would if that came on time.
        """
        if failure.window is not None:
            wait_us = self._window_wait_us(failure.window)
        elif failure.racing_member:  # a heartbeat is due long before the session ends, which is about this long
            wait_us = _WINDOW_WAIT_US + failure.lasts_us
        else:
            return {}
        latest_us = at_us + self._jitter_us + wait_us + failure.lasts_us
        stated = {check["id"]: check for check in self._document.get("expect", [])}
        scopes = {}
        for check in checks:
            until = check.between[1] if check.between else None
            if until is not None and not until.step and until.plus_us <= latest_us:
                end = f"{FAILURE_STEP} + {time_text(until.plus_us - at_us)}"
                scopes[check.id] = {"between": [stated[check.id]["between"][0], end]}
        return scopes

    def _lag_steps(self, failure: _Failure, crash_us: int) -> list[Step]:
        """Return the steps before a crash with lagging followers.

        A copier's input may have the same leader as its output, and then stalls too. So some input is held back first,
        and reaches the copier during the stall.
        """
        lag = lag_step(crash_us, self._lag_us, failure.stalled)
        if not failure.copier:
            return [lag]
        times = {"at": time_text(crash_us - 2 * self._lag_us), "for": time_text(self._lag_us + 100_000)}
        input_waits = {"id": "input-waits", "hold": f"{failure.copier} -> brokers", "apis": ["Fetch"], **times}
        del lag["at"]
        return [input_waits, lag | {"after": f"input-waits + {time_text(self._lag_us)}"}]

    def _require_scopes(self, checks: Sequence[PlannedCheck], case: str, first_us: int, last_us: int) -> None:
        """A check that ends before a failure, or begins after it, would pass without having seen it."""
        problems = []
        for check in checks:
            since, until = check.between or (None, None)
            begins_late = since is not None and not since.step and since.plus_us > first_us
            ends_early = until is not None and not until.step and until.plus_us <= last_us
            if begins_late or ends_early:
                problems.append(
                    f"expect/{check.id}: its scope does not cover {case}, which happens from {time_text(first_us)} "
                    f"to {time_text(last_us)}: write between: [{FAILURE_STEP}, end], or leave the scope out"
                )
        if problems:
            raise ScenarioError(problems)


def _heartbeat_steps(failure: _Failure, at_us: int) -> list[Step]:
    """Return the steps of a failure that begins as a member sends a heartbeat, which arrives only after it."""
    delay = {"apis": _HEARTBEAT_APIS, "latency": time_text(failure.lasts_us), "count": 1}
    due = {"id": "heartbeat-due", "at": time_text(at_us), "slow": f"{failure.racing_member} -> brokers", **delay}
    return [due, {"id": FAILURE_STEP, "after": "heartbeat-due.end", **failure.action}]


def _first_records(producer: str, records: int, after: str) -> Step:
    change = {"client": producer, "rate": f"{records}/s"}
    return {"id": f"first-records-{producer}", "after": after, "reconfigure": change, "for": "1s"}


def _opening_records(producer: str, records: int, failure_us: int) -> Step:
    """Return the step in which a producer connects to all its leaders. A later connection would not fall silent."""
    change, at = {"client": producer, "rate": f"{records}/s"}, time_text(failure_us - _OPENING_US)
    return {"id": f"opening-records-{producer}", "at": at, "reconfigure": change, "for": "1s"}


def _names_in(check: PlannedCheck) -> list[str]:
    return [check.scope.client] if check.expression is None else _NAME.findall(check.expression.text)


def _is_about_records(check: PlannedCheck) -> bool:
    """Whether a check is about what became of records, and not about how long anything took."""
    return check.statement in INVARIANTS or (check.expression is not None and check.expression.at_end_only)
