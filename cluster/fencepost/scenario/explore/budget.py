"""Turn a scenario's cluster and workload into a run with a random fault schedule, and the checks that must hold in it.

Exploration never injects more than the configuration guarantees to survive, or every alarm would be false. Processes
may die freely, since the page cache survives them, but only in a run without data loss: the controller counts every
unclean shutdown as one. How many disks may lose data, and which checks are expected, follows
from the same rules that explain anomalies (`fencepost.analysis.causes.contract`). The guarantees that the file itself
expects are checked too, even if its configuration does not promise them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, replace
from random import Random

from fencepost.analysis.causes.contract import COMMITTED_LOST, Circumstances, permission
from fencepost.analysis.causes.loss_causes import STRICT_CLIENT
from fencepost.analysis.cluster.setting import ClientSetting, TopicSetting
from fencepost.analysis.logs.timeline import DiskFault
from fencepost.base.config.configs import Configs
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.explore.generate import LOSSES, ScheduleGenerator, interleaving
from fencepost.scenario.explore.stated_checks import StatedChecks, stated_checks
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.scenario import Client, check_schema
from fencepost.scenario.language.planning.keyed_records import compacted_topics
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.checks.guarantees import setting_of

FAULTS_S = 40
"""The length of the fault phase in virtual seconds, unless the scenario's own duration is shorter."""

FAULTS_S_MIN = 4
"""A duration that leaves room for faults between the first second and the last two."""

NOT_EXPLORED = (
    "steps",
    "failures",
    "step-jitter",
    "expect",
    "observations",
    "variants",
    "only",
    "lesson",
    "incident",
    "imported",
    "found",
)
"""The scenario keys that describe its own schedule. Exploration drops them, except for the guarantees in `expect`."""

COORDINATED_COUNTS = ("offsets.topic.num.partitions", "transaction.state.log.num.partitions")
SHARE_STATE_COUNT = "share.coordinator.state.topic.num.partitions"

ALWAYS_PROMISED = (
    "one-leader-per-epoch",
    "one-active-controller-per-epoch",
    "high-watermark-monotonic-per-epoch",
    "consumers-below-high-watermark",
)
GROUPS_PROMISED = ("one-owner-per-generation", "commits-fenced-by-generation")
KIP_848_PROMISED = ("every-partition-assigned", "commits-fenced-by-member-epoch")
KIP_848_KEPT = ("one-owner-at-a-time", "member-epochs-never-go-back")
SHARES_PROMISED = ("share-locks-exclusive", "share-delivery-limit")
SHARES_KEPT = ["share-acknowledgements-kept"]
TRANSACTIONS_PROMISED = ("read-committed-below-lso",)
TRANSACTIONS_SETTLED = ["transactions-atomic", "aborted-never-read", "no-stuck-lso"]

_RUN_MS_MAX = 86_400_000
"""No run reaches a longer retention, even with its clocks set forward."""


@dataclass(frozen=True, slots=True)
class Guarantees:
    """What a configuration guarantees, which determines the faults to inject and the checks that must hold."""

    no_lost_acks: bool
    exactly_once_in_order: bool
    losses_max: int
    has_groups: bool = False
    has_transactions: bool = False
    copies: bool = False
    keeps_offsets: bool = False
    keeps_transactions: bool = False
    keeps_latest_values: bool = False
    survives_blackout: bool = False
    has_kip_848: bool = False
    has_shares: bool = False
    keeps_shares: bool = False
    shares_start_at_earliest: bool = False
    """Otherwise a share group skips records if its partition is reloaded before the first acknowledgement."""
    loss_limit: str = ""
    """The topic that would not survive one loss more than `losses_max`, and why."""


@dataclass(frozen=True, slots=True)
class Schedules:
    """What all seeds of one scenario share. `document` and `plan` are the scenario without its own schedule."""

    document: Document
    plan: Plan
    guarantees: Guarantees
    stated: StatedChecks
    duration_s: int

    def __call__(self, seed: int) -> Document:
        """Return the scenario of a seed."""
        document = _with_schedule(self.document, self.plan, self.guarantees, self.duration_s, seed)
        return document | {"expect": self.stated.added_to(expectations(self.guarantees))}


def explored(document: Document, seed: int) -> Document:
    """Return a scenario's cluster and workload under a schedule drawn from the seed. Raises ScenarioError."""
    return schedules_of(document)(seed)


def schedules_of(document: Document) -> Schedules:
    """Return `explored` for one scenario, which is validated once for all seeds. Raises ScenarioError."""
    scenario = check_schema(document)
    duration_s = min(FAULTS_S, scenario.duration // US_PER_SECOND)
    problems = []
    if duration_s < FAULTS_S_MIN:
        problems.append(f"duration: exploring needs {FAULTS_S_MIN}s or more, to have room for faults")
    if not scenario.cluster.topics:
        problems.append("cluster/topics: explore needs at least one topic")
    if problems:
        raise ScenarioError(problems)
    kept = {key: value for key, value in document.items() if key not in NOT_EXPLORED}
    plan = make_plan(kept)
    return Schedules(kept, plan, guarantees_of(plan), stated_checks(scenario, plan), duration_s)


def _with_schedule(document: Document, plan: Plan, promises: Guarantees, duration_s: int, seed: int) -> Document:
    scenario = plan.scenario
    changed = {**document, "seed": seed, "duration": f"{duration_s}s"}
    changed["timer-phases"] = scenario.timer_phases or "varied"
    swarm = ScheduleGenerator(plan, Random(f"{seed}/explore"), duration_s, promises.losses_max)
    blackhole_rng = Random(f"{seed}/explore/blackhole")
    changed["steps"] = swarm.steps(survives_blackout=promises.survives_blackout, blackhole_rng=blackhole_rng)
    cluster: Document = changed.get("cluster", {})
    counts = (*COORDINATED_COUNTS, SHARE_STATE_COUNT) if promises.has_shares else COORDINATED_COUNTS
    changed["cluster"] = {
        **({} if scenario.programs else interleaving(Random(f"{seed}/explore/interleaving"))),
        **cluster,
        **({} if scenario.programs else {"network": {**cluster.get("network", {}), **swarm.network()}}),
        # One partition each, so that faults can be aimed at its leader.
        "config": {**dict.fromkeys(counts, 1), **cluster.get("config", {})},
    }
    if scenario.cluster.restarts.grace is not None and _loses_data(changed):  # a kill would count as one more loss
        changed["cluster"]["restarts"] = {key: value for key, value in cluster["restarts"].items() if key != "grace"}
    rates = swarm.rates()
    changed["clients"] = {
        name: {**client, "rate": rates[name]} if name in rates else client
        for name, client in changed.get("clients", {}).items()
    }
    changed["cluster"] |= swarm.shape()
    return changed


def strongest_guarantees(plan: Plan) -> Guarantees:
    """Return what the safest configuration would guarantee to a plan's clients, without any loss of data."""
    clients = plan.clients.values()
    has_groups = any(client.group is not None for client in clients)
    has_shares = any(client.share_group is not None for client in clients)
    has_transactions = any(client.is_transactional for client in clients)
    copiers = [client for client in clients if client.to is not None]
    is_compacted = any(name in compacted_topics(plan.cluster) for name in _topics_in_use(plan))
    return Guarantees(
        no_lost_acks=True,
        exactly_once_in_order=True,
        losses_max=0,
        has_groups=has_groups,
        has_transactions=has_transactions,
        copies=bool(copiers) and all(client.is_transactional for client in copiers),
        keeps_offsets=has_groups,
        keeps_transactions=has_transactions,
        keeps_latest_values=is_compacted,
        has_kip_848=any(client.has_member_epochs and client.group is not None for client in clients),
        has_shares=has_shares,
        keeps_shares=has_shares,
        shares_start_at_earliest=True,
    )


def guarantees_of(plan: Plan) -> Guarantees:
    """Return what a plan's configuration guarantees. Legacy switches are ignored, so that their bugs are exposed."""
    setting, best = replace(setting_of(plan), legacy=()), strongest_guarantees(plan)
    topics = {name: _within_a_run(setting.topics[name]) for name in _topics_in_use(plan)}
    internal = _internal_topics(plan, setting.default_topic)

    def rules_out(anomaly: str, topic: TopicSetting, client: ClientSetting = STRICT_CLIENT) -> bool:
        return permission(anomaly, Circumstances(client, topic, setting, DiskFault())) is None

    def spares_producers(*anomalies: str) -> bool:
        writers = [
            (topics[client.writes], setting.client(name))
            for name, client in plan.clients.items()
            if client.writes in topics
        ]
        return all(rules_out(anomaly, *writer) for anomaly in anomalies for writer in writers)

    def permitted_loss(fault: DiskFault) -> str:
        for name, topic in (topics | internal).items():
            if permitted := permission(COMMITTED_LOST, Circumstances(STRICT_CLIENT, topic, setting, fault)):
                return f"{name} ({permitted.reason})"
        return ""

    def topics_of(is_chosen: Callable[[Client], object]) -> list[TopicSetting]:
        used = {
            name for client in filter(is_chosen, plan.clients.values()) for name in (*client.read_topics, client.writes)
        }
        return [topic for name, topic in topics.items() if name in used]

    def keeps_records(topic: TopicSetting) -> bool:
        return rules_out("vanished", topic) and not topic.is_compacted

    def keeps_markers(topic: TopicSetting) -> bool:
        """In Kafka too, a lagging replica misses a transaction's outcome if compaction removes its marker."""
        markers_expire = topic.is_compacted and topic.delete_retention_ms < _RUN_MS_MAX
        return rules_out("vanished", topic) and not markers_expire

    losses_max = 0
    while topics and not permitted_loss(DiskFault(damaged_disks=losses_max + 1)):
        losses_max += 1
    keeps_state = all(rules_out(COMMITTED_LOST, topic) for topic in internal.values())
    keeps_copied = all(map(keeps_records, topics_of(lambda client: client.transact)))
    keeps_shared = all(map(keeps_records, topics_of(lambda client: client.share_group)))
    keeps_outcomes = all(map(keeps_markers, topics_of(lambda client: client.is_transactional)))
    no_lost_acks = spares_producers("unseen") and (keeps_state or not best.has_transactions)
    blackout = DiskFault(power_losses=len(plan.cluster.brokers))
    broker = Configs.of(plan.cluster.properties, plan.cluster.profile)
    return replace(
        best,
        no_lost_acks=no_lost_acks and not plan.programs,
        exactly_once_in_order=spares_producers("duplicate", "nonmonotonic-send") and not plan.programs,
        losses_max=losses_max,
        loss_limit=permitted_loss(DiskFault(damaged_disks=losses_max + 1)),
        copies=best.copies and keeps_state and keeps_copied and no_lost_acks,
        keeps_offsets=best.keeps_offsets and keeps_state,
        keeps_transactions=best.keeps_transactions and keeps_state and keeps_outcomes,
        keeps_latest_values=best.keeps_latest_values and no_lost_acks and not plan.programs,
        # A combined node is also a voter, which a blackout would take down too.
        survives_blackout=not plan.scenario.cluster.combined and not permitted_loss(blackout),
        keeps_shares=best.keeps_shares and keeps_state and keeps_shared,
        shares_start_at_earliest=broker.text("group.share.auto.offset.reset") == "earliest",
    )


def keeps_guarantees(original: Guarantees, candidate: Document) -> bool:
    """Whether a shrunk scenario still promises what the original did. Otherwise its failure might be permitted.

    A guarantee may disappear with the clients or the faults that it is about. An invalid scenario promises nothing.
    """
    try:
        now = guarantees_of(make_plan({**candidate, "steps": [], "expect": []}))
    except ScenarioError:
        return False
    checked = {check["id"] for check in candidate.get("expect", ())}
    withdrawn = {check["id"] for check in expectations(original)} - {check["id"] for check in expectations(now)}
    loses_data = _loses_data(candidate)
    return (
        checked.isdisjoint(withdrawn)
        and now.no_lost_acks >= original.no_lost_acks
        and now.exactly_once_in_order >= original.exactly_once_in_order
        and not (loses_data and now.losses_max < original.losses_max)
        and not (loses_data and now.survives_blackout < original.survives_blackout)
    )


def _loses_data(document: Document) -> bool:
    return any(verb in step for step in document.get("steps", ()) for verb in LOSSES)


def _topics_in_use(plan: Plan) -> Collection[str]:
    """Return the topics that may have records. An empty topic has nothing to lose, so it limits no fault or check."""
    topics = plan.scenario.cluster.topics
    written = {client.writes for client in plan.clients.values()}
    in_use = [name for name, topic in topics.items() if name in written or topic.records]
    return topics.keys() if plan.programs or not in_use else in_use


def _within_a_run(topic: TopicSetting) -> TopicSetting:
    return replace(topic, retention_ms=None) if (topic.retention_ms or 0) >= _RUN_MS_MAX else topic


def _internal_topics(plan: Plan, default: TopicSetting) -> dict[str, TopicSetting]:
    """Return the settings of the coordinators' topics that the plan's clients depend on."""
    broker, clients = Configs.of(plan.cluster.properties, plan.cluster.profile), plan.clients.values()
    topics = {}
    if plan.programs or any(client.commits_offsets or client.share_group for client in clients):
        factor = broker.integer("offsets.topic.replication.factor")
        topics["__consumer_offsets"] = replace(default, replication_factor=factor)
    if plan.programs or any(client.is_transactional for client in clients):
        factor = broker.integer("transaction.state.log.replication.factor")
        topics["__transaction_state"] = TopicSetting(factor, broker.integer("transaction.state.log.min.isr"))
    if any(client.share_group for client in clients):
        factor = broker.integer("share.coordinator.state.topic.replication.factor")
        topics["__share_group_state"] = TopicSetting(factor, broker.integer("share.coordinator.state.topic.min.isr"))
    return topics


def expectations(promises: Guarantees) -> list[Document]:
    """Return the checks for the given guarantees, plus those that the healed cluster is consistent."""
    checks: list[Document] = [{"id": name, "always": name} for name in ALWAYS_PROMISED]
    name = "replicas-identical-below-high-watermark"
    checks.append({"id": name, "finally": name})
    checks += [{"id": name, "always": name} for name in GROUPS_PROMISED if promises.has_groups]
    checks += [{"id": name, "always": name} for name in TRANSACTIONS_PROMISED if promises.has_transactions]
    checks += [{"id": name, "always": name} for name in ["committed-offsets-kept"] if promises.keeps_offsets]
    checks += [{"id": name, "always": name} for name in KIP_848_PROMISED if promises.has_kip_848]
    checks += [{"id": name, "always": name} for name in KIP_848_KEPT if promises.has_kip_848 and promises.keeps_offsets]
    checks += [{"id": name, "always": name} for name in SHARES_PROMISED if promises.has_shares]
    finals = ["no-lost-acks"] if promises.no_lost_acks else []
    finals += ["no-duplicates", "per-partition-order"] if promises.exactly_once_in_order else []
    finals += TRANSACTIONS_SETTLED if promises.keeps_transactions else []
    finals += SHARES_KEPT if promises.keeps_shares else []
    finals += ["share-no-record-skipped"] if promises.keeps_shares and promises.shares_start_at_earliest else []
    finals += ["copied-exactly-once"] if promises.copies else []
    finals += ["compaction-keeps-the-latest"] if promises.keeps_latest_values else []
    # A stalled client library is reported but does not fail the run, because exploration tests the brokers.
    checks.append({"id": "clients-recover", "finally": "clients-recover", "verdict": "any"})
    for final in finals:
        # Kafka itself can store an idempotent retry twice or late. `contract` fails unless the trace proves that.
        is_left_to_contract = final in ("no-duplicates", "per-partition-order")
        checks.append({"id": final, "finally": final, **({"verdict": "any"} if is_left_to_contract else {})})
    return [{**check, "optional": True} for check in checks]  # a schedule may leave a check without evidence
