"""Withdraws the verdicts that a longer wait could change, and finds a duration that would decide them.

A check is evaluated again as if each unfinished wait went on forever. Its outage, delay, latency, lag and errors then
have no bound, and no record is served after the healing began. If the outcome stays the same, it stands.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.outages.outage import CLIENT_KINDS, Outage
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.unfinished import UnfinishedWait
from fencepost.base.config.configs import Configs
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Expression, Scope, Sensitivity
from fencepost.scenario.language.keys.client_configs import DELIVERY_TIMEOUT
from fencepost.scenario.language.planning.plan import Plan, PlannedCheck
from fencepost.scenario.run.recovery_watch import RecoveryWatch
from fencepost.scenario.run.watches import MomentTimes, Watch, window_of

_LIBRDKAFKA_DELIVERY_TIMEOUT_MS = 300_000
_BROKEN_BY_REBALANCES = ("worked-at-least-once", "worked-at-most-once")
_BROKEN_BY_RETRIES = ("no-duplicates", "per-partition-order", "per-key-order")
_REACTION_S = 10
"""The time that a run leaves after a timeout, for the election, rebalance or retry that follows it."""


@dataclass(frozen=True, slots=True)
class LongerWaits:
    """The unfinished waits of a run whose healing began at `heal_us`, or else of a running cluster."""

    waits: Sequence[UnfinishedWait]
    scope: Scope
    heal_us: int | None = None
    counts_at_healing: Mapping[str, Value] = field(default_factory=dict)
    """By the text of each term that counts progress."""

    def that_could_break(self, condition: Expression) -> UnfinishedWait | None:
        """Return a wait that could falsify a condition that is true now."""
        return next((wait for _, wait in self._changes(condition, "finally", is_true=True)), None)

    def that_could_change(
        self, check: PlannedCheck, moments: MomentTimes, watch: Watch | None, *, holds: bool
    ) -> UnfinishedWait | None:
        """Return an unfinished wait that could change the outcome of a check if it went on, or None.

        For example, `always: outage(shop) < 30s` is undecided if shop had waited for 10 s when the run ended. A
        violated `always` is final. A check whose window closed earlier is affected only by a wait that it includes.
        """
        if holds:
            is_undisturbed = isinstance(watch, RecoveryWatch) and watch.is_undisturbed
            is_reversible = check.kind in ("always", "never", "finally") or is_undisturbed
        else:
            is_reversible = check.kind in ("sometimes", "finally") and self.heal_us is not None
        if check.expression is None or not is_reversible:
            return None
        window = window_of(check, moments)
        ends_with_healing = (
            check.between is not None and check.moments[-1].is_end and window.until_us >= (self.heal_us or inf)
        )
        # An `eventually` that was never false is followed beyond its deadline.
        lasts_to_the_end = window.until_us == inf or ends_with_healing or check.kind == "eventually"
        for side, wait in self._changes(check.expression, check.kind, is_true=holds and check.kind != "never"):
            counts_in_full = side.is_windowed and window.includes(wait.period.began_us, wait.period.ended_us, OUTAGE_US)
            if lasts_to_the_end or (counts_in_full and not wait.needs):
                return wait
        return None

    def _changes(
        self, condition: Expression, kind: str, *, is_true: bool
    ) -> Iterator[tuple[Sensitivity, UnfinishedWait]]:
        """Yield each term that could change a condition, with each wait that it depends on.

        Each term (`side`) is tried at its worst value if the waits never ended. A count of progress, such as `acked`,
        stays where the healing found it. Any other term is infinite. `is_true` is the condition's value so far.
        """
        for side in condition.sensitivities:
            term = side.term
            if term.is_progress and not (kind == "finally" and is_true):
                continue
            if term.measure == "errors" and self.heal_us is None:
                continue  # in the middle of a test, a count describes the present
            if term.measure == "lag" and kind == "finally" and not self._limits_lag_under_fault(side):
                continue  # it states what the lag is, and not how high it may get
            worst = self.counts_at_healing.get(side.text, side.read(self.scope)) if term.is_progress else inf
            if side.is_true_at(self.scope, worst) != is_true:
                yield from ((side, wait) for wait in self.waits if term.depends_on(wait, self.scope.view))

    def _limits_lag_under_fault(self, side: Sensitivity) -> bool:
        if self.heal_us is None:
            return False
        # Followers catch up after the healing, but a group may exit before it has committed its backlog.
        return side.term.is_group_lag and side.is_true_at(self.scope, 0)


def timeout_caveat(invariant: str | None, waits: Sequence[UnfinishedWait], setting: Setting) -> str:
    """Return a caveat if the retry or the rebalance that follows a timeout could yet break an invariant."""
    for wait in waits:
        may_rebalance = invariant in _BROKEN_BY_REBALANCES and wait.kind == "group"
        may_resend = (
            invariant in _BROKEN_BY_RETRIES and wait.kind == "producer" and not setting.client(wait.name).idempotence
        )
        if (may_rebalance or may_resend) and not wait.is_backlog:
            return f"When the run ended, {wait.clause}, so this does not cover its timeouts."
    return ""


def wait_in_test(wait: UnfinishedWait) -> str:
    """Return why a test's check is inconclusive."""
    return f"{wait.clause}, and a longer wait could change this. Heal the fault or wait for the recovery first"


def longest_timeout_s(plan: Plan) -> float:
    """Return the longest time that a scenario's clients or brokers take to give up on a peer or a record."""
    configs = Configs.of({**plan.cluster.presets, **plan.cluster.properties}, plan.cluster.profile)
    # A leader looks for lagging followers twice per replica.lag.time.max.ms.
    timeouts_ms = [configs.integer("broker.session.timeout.ms"), 1.5 * configs.integer("replica.lag.time.max.ms")]
    for client in plan.clients.values():
        own_ms = {"request.timeout.ms": ProducerConfig.request_timeout_ms}
        if client.writes:
            is_librdkafka = client.library == "librdkafka"
            delivery_ms = _LIBRDKAFKA_DELIVERY_TIMEOUT_MS if is_librdkafka else ProducerConfig.delivery_timeout_ms
            own_ms[DELIVERY_TIMEOUT] = delivery_ms
        if client.is_transactional:
            own_ms["transaction.timeout.ms"] = ProducerConfig.transaction_timeout_ms
        if client.share_group is not None:
            own_ms["session.timeout.ms"] = configs.integer("group.share.session.timeout.ms")
        elif client.config.get("group.protocol", "").lower() == "consumer":
            own_ms["session.timeout.ms"] = configs.integer("group.consumer.session.timeout.ms")
        elif client.group is not None:
            own_ms["session.timeout.ms"] = ConsumerConfig.session_timeout_ms
        for name, value in client.config.items():
            if name.endswith(".timeout.ms") or name in ("max.block.ms", "max.poll.interval.ms"):
                own_ms[name] = int(value)
        timeouts_ms += own_ms.values()
    return max(timeouts_ms) / 1000


def reader_timeout_s(plan: Plan) -> float:
    """Return how long a reader can keep stale metadata, or wait for a rebalance."""
    timeouts_ms = [0]
    for client in plan.clients.values():
        if client.reads:
            timeouts_ms.append(int(client.config.get("metadata.max.age.ms", ConsumerConfig.metadata_max_age_ms)))
        if client.group is not None:
            timeouts_ms.append(int(client.config.get("max.poll.interval.ms", ConsumerConfig.max_poll_interval_ms)))
    return max(timeouts_ms) / 1000


def has_stuck_reader(outages: Sequence[Outage], stopped_clients: set[str]) -> bool:
    """Whether a reader was still waiting at the end, and not for a partition, a producer or a stopped client."""
    unfinished = [outage for outage in outages if outage.is_lower_bound]
    unserved = {outage.name for outage in unfinished if outage.kind == "partition"}
    unserved.update(name for outage in unfinished if outage.kind == "producer" for name in outage.partitions)
    return any(
        not unserved.issuperset(outage.partitions) and (unserved | stopped_clients).isdisjoint(outage.waited_for)
        for outage in unfinished
        if outage.problem == "stalled"
    )


def sufficient_duration_s(outages: Sequence[Outage], last_step_s: float, timeout_s: float) -> float:
    """Return how long a run must last for the timeouts to pass, after its last step and in its unfinished outages.

    A subject's recurring outages, as in a crash loop, count from the first one after that step.
    """
    waiting = {(outage.kind, outage.name) for outage in outages if outage.is_lower_bound}
    starts_s: dict[tuple[str, str], float] = {}
    for outage in sorted(outages, key=lambda outage: outage.start_s):
        if (outage.kind, outage.name) in waiting and outage.end_s > last_step_s:
            starts_s.setdefault((outage.kind, outage.name), outage.start_s)
    of_clients = [start_s for (kind, _), start_s in starts_s.items() if kind in CLIENT_KINDS]
    latest_start_s = max(of_clients or list(starts_s.values()), default=0.0)
    return max(last_step_s, latest_start_s) + timeout_s + _REACTION_S
