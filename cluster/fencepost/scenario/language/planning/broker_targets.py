"""The ways in which a case of the standard failures names a broker.

A seed decides where a topic without `replicas` is placed, and which brokers coordinate. A target may therefore be a
role, such as `leader(orders-0)`, which is resolved when the failure fires. A rehearsal chooses the targets of a study,
but the name of a case is enough to plan it again.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence

from fencepost.base.ids import TopicPartition
from fencepost.lab.argument_text import as_argument
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.failure_own_steps import changes_brokers
from fencepost.scenario.language.planning.failure_targets import (
    Target,
    first_brokers,
    running_clients,
    written_partitions,
)
from fencepost.scenario.language.planning.plan import Plan

BrokerChoice = Callable[[Plan], Sequence[Target]]

ACTIVE_CONTROLLER = Target("active-controller", "active-controller")


def every_broker(plan: Plan) -> list[Target]:
    """Return the brokers that run from the start."""
    return [by_name(name) for name in first_brokers(plan)]


def unrehearsed(plan: Plan) -> list[Target]:
    """Return the choice for a scenario that cannot be rehearsed. Its own steps may stop or add any broker."""
    if changes_brokers(plan):
        return [if_running(broker.name) for broker in plan.cluster.brokers]
    return every_broker(plan)


def any_broker(plan: Plan) -> list[Target]:
    """Return a choice that is enough to validate the cases, but not to answer for them."""
    return every_broker(plan)[:1]


def chosen(targets: Collection[Target], plan: Plan) -> list[Target]:
    """Return those of some targets that a scenario has, in the order of its cases. A kind never lacks a case."""
    return [target for target in _possible_targets(plan) if target in targets] or any_broker(plan)


def named_in(cases: Collection[str], plan: Plan) -> list[Target]:
    """Return the targets that the names of some cases may refer to."""
    words = " ".join(f"{case}-" for case in cases)
    return [target for target in _possible_targets(plan) if f"-{target.name}-" in words] or any_broker(plan)


def _possible_targets(plan: Plan) -> Iterator[Target]:
    for broker in plan.cluster.brokers:
        yield from (by_name(broker.name), if_running(broker.name))
    for name, topic in plan.scenario.cluster.topics.items():
        partitions = [TopicPartition(name, index) for index in range(topic.partitions)]
        yield from map(leader, partitions)
        yield from map(follower, partitions)
    yield from coordinators(plan)
    if plan.cluster.combined:
        yield ACTIVE_CONTROLLER


def by_name(broker: str) -> Target:
    """Return a broker as a target."""
    return Target(broker, broker)


def if_running(broker: str) -> Target:
    """Return a broker that the scenario's own steps take down on some seeds."""
    return Target(f"{broker}-if-running", broker, is_optional=True)


def leader(partition: TopicPartition) -> Target:
    """Return whichever broker leads a partition."""
    return Target(f"leader-{partition}", f"leader({partition})")


def follower(partition: TopicPartition) -> Target:
    """Return any follower of a partition."""
    return Target(f"follower-{partition}", f"one(followers({partition}))")


def leaders_written_by(plan: Plan, writer: Client) -> list[Target]:
    """Return the leader of one partition that gets a client's records. A sticky producer may stay on any."""
    written = written_partitions(plan, writer)
    tried = written if writer.partitioner == "sticky" else written[:1]
    return [leader(TopicPartition(writer.writes or "", index)) for index in tried]


def group_of(name: str, client: Client) -> str | None:
    """Return the group whose coordinator an instance uses."""
    return client.group or client.share_group or (name if client.transact else None)


def transaction_coordinator(plan: Plan, name: str) -> Target:
    """Return the coordinator of an instance's transactions."""
    transactional_id = as_argument(plan.clients[name].transactional_id or name)
    return Target(f"txn-coordinator-{plan.stated_name(name)}", f"coordinator(txn:{transactional_id})")


def coordinators(plan: Plan) -> list[Target]:
    """Return the coordinator of each group, and of one instance of each transactional client."""
    targets: dict[str, Target] = {}
    for name, client in running_clients(plan).items():
        own = []
        if group := group_of(name, client):
            own.append(Target(f"coordinator-{group}", f"coordinator(group:{as_argument(group)})"))
        if client.is_transactional:
            own.append(transaction_coordinator(plan, name))
        for target in own:
            targets.setdefault(target.name, target)
    return list(targets.values())
