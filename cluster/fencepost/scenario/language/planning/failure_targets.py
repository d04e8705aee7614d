"""Chooses the targets of the standard failures: one for each set of roles, so that like nodes add no cases.

A seed decides where a topic without `replicas` is placed, and which nodes coordinate. Such a target is therefore a
role, such as `leader(orders-0)`, which is resolved when the failure fires.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import ceil
from typing import NamedTuple

from fencepost.base.units import US_PER_SECOND
from fencepost.lab.argument_text import as_argument
from fencepost.scenario.language.keys.clients import Client, source_topics
from fencepost.scenario.language.planning.failure_own_steps import (
    adds_partitions,
    changes_brokers,
    created_partitions,
    downed_nodes,
    topic_size,
)
from fencepost.scenario.language.planning.plan import Plan

ROUND_US_MAX = 120 * US_PER_SECOND

_KEYS_MAX = 1000
_SPARSE_GAP_S = 2
_FIRST_RECORDS_MAX = 100


class Target(NamedTuple):
    """`name` ends the name of a case, and `selector` selects what fails."""

    name: str
    selector: str


class Zone(NamedTuple):
    """A rack. Its `clients` are lost with it, and its `survivors` keep working as if they were outside it."""

    name: str
    nodes: tuple[str, ...]
    clients: tuple[str, ...]
    survivors: tuple[str, ...]


def first_brokers(plan: Plan) -> list[str]:
    """Return the brokers that run from the start."""
    return [broker.name for broker in plan.cluster.brokers if not broker.joins_later]


def running_clients(plan: Plan) -> dict[str, Client]:
    """Return the built-in clients that need no step to start, with one for each instance."""
    return {name: client for name, client in plan.clients.items() if not client.joins_later}


def written_partitions(plan: Plan, client: Client) -> list[int]:
    """Return the partitions of its topic that a producer or copier writes to."""
    count = topic_size(plan, client.writes).partitions
    if client.partition is not None:
        return [client.partition]
    if client.ignores_keys:
        return list(range(count))
    keys = _copied_keys(plan, client) if client.is_plain_copier else client.keys
    if isinstance(keys, list):
        return sorted({client.key_hash(key.encode()) % count for key in keys})
    return list(range(min(keys or count, count)))


def round_us(plan: Plan) -> int:
    """Return how long the slowest producer takes to send a record to each of its partitions."""
    producers = (client for client in running_clients(plan).values() if client.produce)
    rounds_s = (len(written_partitions(plan, client)) / client.rate for client in producers)
    return min(ceil(max(rounds_s, default=0)) * US_PER_SECOND, ROUND_US_MAX)


def sparse_producers(plan: Plan) -> dict[str, int]:
    """Return each producer that may send nothing to a broker for long, with the records that reach them all.

    A transactional one cannot change its rate. It has cases that wait for its transactions.
    """
    sparse = {}
    for name, client in plan.stated_clients.items():
        if client.produce and not (client.joins_later or client.is_transactional):
            partitions = len(written_partitions(plan, client))
            leaders = min(partitions, len(first_brokers(plan)))
            if leaders / (client.rate * (client.instances or 1)) > _SPARSE_GAP_S:
                sparse[name] = max(2, min(partitions, _FIRST_RECORDS_MAX))
    return sparse


def may_have_unused_broker(plan: Plan) -> bool:
    """Whether some broker may get no request, because no producer is sure to write to all of them."""
    if changes_brokers(plan):
        return True
    brokers = set(first_brokers(plan))
    for client in running_clients(plan).values():
        topic = plan.scenario.cluster.topics.get(client.produce or "")
        if topic is None or client.partitioner == "sticky":
            continue
        written = written_partitions(plan, client)
        if topic.replicas:
            leads_everywhere = brokers <= {topic.replicas[index][0] for index in written}
        else:
            leads_everywhere = len(written) == topic.partitions >= len(brokers)
        if leads_everywhere:
            return False
    return True


def _copied_keys(plan: Plan, copier: Client) -> list[str] | None:
    """Return the keys that reach a copier, or None if some of its records have none."""
    topics = source_topics(plan.stated_clients.values(), copier)
    producers = [client for client in plan.stated_clients.values() if client.produce in topics]
    if not producers or any(client.keys is None for client in producers):
        return None
    return [key for client in producers for key in client.first_keys(_KEYS_MAX)]


def _used_partitions(plan: Plan, topic: str) -> list[set[int]]:
    """Return the partitions of a topic that each client uses. A failure must hit one of every set."""
    clients = running_clients(plan).values()
    used: list[set[int]] = []
    for writer in (client for client in clients if client.writes == topic):
        written = written_partitions(plan, writer)
        # A sticky producer stays on one partition, which may be any of them.
        used += [{index} for index in written] if writer.partitioner == "sticky" else [set(written)]
    used += [{client.partition} for client in clients if topic in client.read_topics and client.partition is not None]
    return used or [set(range(topic_size(plan, topic).partitions))]


def broker_targets(plan: Plan, failure_us: int) -> list[Target]:
    """Return a broker for each set of roles. With no more brokers than roles, return every broker.

    With a share group, also return every broker. Each partition that it reads has a share coordinator, which depends
    on the topic's ID, and which no selector names. The same holds for the partitions that a step adds.
    """
    of_topics = _all_leaders(plan) if changes_brokers(plan) else [*_stated_brokers(plan), *_partition_roles(plan)]
    created = (_leader(topic, index) for topic, index in created_partitions(plan, failure_us))
    by_role = [*of_topics, *created, *_coordinators(plan)]
    if plan.cluster.combined:
        by_role.append(Target("active-controller", "active-controller"))
    downed = downed_nodes(plan, failure_us)
    brokers = [name for name in first_brokers(plan) if name not in (downed or ())] or first_brokers(plan)
    near_readers = (Target(name, name) for name in _read_followers(plan) if name in brokers)
    by_role = list(dict.fromkeys((*by_role, *near_readers)))
    has_share_group = any(client.share_group for client in running_clients(plan).values())
    roles_suffice = len(by_role) < len(brokers) and not (has_share_group or adds_partitions(plan))
    if downed is None or roles_suffice:  # a role is held by a broker that runs
        return by_role or [Target(brokers[0], brokers[0])]
    return [Target(name, name) for name in brokers]


def _read_followers(plan: Plan) -> list[str]:
    """Return the brokers from which a consumer may fetch although they do not lead: those in its `client.rack`."""
    names = []
    for client in running_clients(plan).values():
        rack = client.merged_config.get("client.rack")
        local = [broker.name for broker in plan.cluster.brokers if rack and broker.rack == rack]
        for topic in client.read_topics if local else ():
            names += _local_followers(plan, topic, local)
    return names


def _local_followers(plan: Plan, name: str, local: list[str]) -> list[str]:
    """Return the `local` followers of a partition that each client uses. A local leader serves its readers itself."""
    topic = plan.scenario.cluster.topics.get(name)
    if topic is None or not topic.replicas:
        return local
    followers: list[str] = []
    for partitions in _used_partitions(plan, name):
        used = (topic.replicas[index] for index in sorted(partitions))
        remote = (replicas for replicas in used if replicas[0] not in local)
        followers += next(filter(None, ([own for own in local if own in replicas] for replicas in remote)), [])
    return followers


def leaders_written_by(plan: Plan, writer: Client) -> list[Target]:
    """Return the leader of one partition that gets a client's records. A sticky producer may stay on any."""
    partitions = written_partitions(plan, writer)
    return [
        _leader(writer.writes or "", index) for index in partitions[: None if writer.partitioner == "sticky" else 1]
    ]


def transaction_coordinator(plan: Plan, name: str) -> Target:
    """Return the coordinator of an instance's transactions."""
    transactional_id = as_argument(plan.clients[name].transactional_id or name)
    return Target(f"txn-coordinator-{plan.stated_name(name)}", f"coordinator(txn:{transactional_id})")


def _all_leaders(plan: Plan) -> list[Target]:
    """Return the leader of each partition in use, for when the scenario's steps may have weakened any of them."""
    return [
        _leader(name, index)
        for name in plan.scenario.cluster.topics
        for index in sorted(set().union(*_used_partitions(plan, name)))
    ]


def _leader(topic: str, index: int) -> Target:
    return Target(f"leader-{topic}-{index}", f"leader({topic}-{index})")


def _stated_brokers(plan: Plan) -> list[Target]:
    """Return one broker of each class that the scenario itself tells apart."""
    roles: dict[str, set[object]] = {name: set() for name in first_brokers(plan)}
    for name, topic in plan.scenario.cluster.topics.items():
        used = _used_partitions(plan, name)
        for index, replicas in enumerate(topic.replicas):
            users = tuple(index in partitions for partitions in used)
            for broker in roles.keys() & replicas:
                roles[broker].add(
                    (name, users, broker == replicas[0], len(replicas), broker in plan.cluster.controllers)
                )
    classes: dict[frozenset[object], str] = {}
    for broker, own in roles.items():
        if own:
            classes.setdefault(frozenset(own), broker)
    return [Target(broker, broker) for broker in classes.values()]


def _partition_roles(plan: Plan) -> Iterator[Target]:
    for name, topic in plan.scenario.cluster.topics.items():
        if topic.replicas:
            continue
        chosen: list[int] = []
        for partitions in sorted(_used_partitions(plan, name), key=len):
            if partitions.isdisjoint(chosen):
                chosen.append(min(partitions))
        yield from (_leader(name, index) for index in chosen)
        if topic.partitions < topic.replication_factor:  # some replicas then lead nothing
            yield Target(f"follower-{name}-{chosen[0]}", f"one(followers({name}-{chosen[0]}))")


def _coordinators(plan: Plan) -> list[Target]:
    targets: dict[tuple[str, str], Target] = {}
    for name, client in running_clients(plan).items():
        if group := client.group or client.share_group or (client.transact and name):
            target = Target(f"coordinator-{group}", f"coordinator(group:{as_argument(group)})")
            targets.setdefault(("group", group), target)
        if client.is_transactional:
            targets.setdefault(("txn", plan.stated_name(name)), transaction_coordinator(plan, name))
    return list(targets.values())


def zones(plan: Plan) -> list[Zone]:
    """Return every rack that has a node or a client, because a seed decides which of them hold the moving roles."""
    spec, clients = plan.cluster, running_clients(plan)
    nodes = dict.fromkeys((*first_brokers(plan), *spec.controllers))
    jobs: dict[object, list[str]] = {}
    for name, client in clients.items():
        group = client.group or client.share_group
        jobs.setdefault((group, client.read_topics) if group else plan.stated_name(name), []).append(name)
    found = []
    for rack in sorted({spec.racks[name] for name in (*nodes, *clients) if name in spec.racks}):
        inside = [name for name in clients if spec.racks.get(name) == rack]
        survivors = tuple(names[0] for names in jobs.values() if set(names) <= set(inside))
        own_nodes = tuple(name for name in nodes if spec.racks.get(name) == rack)
        lost = tuple(name for name in inside if name not in survivors)
        if own_nodes or lost:
            found.append(Zone(rack, own_nodes, lost, survivors))
    return found


def racks_without_nodes(plan: Plan) -> dict[str, list[str]]:
    """Return the stated clients of each rack that has no node, which may be misspelled."""
    racks = plan.cluster.racks
    of_nodes = {racks.get(name) for name in plan.cluster.node_names}
    clients: dict[str, dict[str, None]] = {}
    for name in running_clients(plan):
        if name in racks and racks[name] not in of_nodes:
            clients.setdefault(racks[name], {})[plan.stated_name(name)] = None
    return {rack: list(names) for rack, names in clients.items()}


def group_members(plan: Plan) -> dict[str, list[str]]:
    """Return the running instances of each stated client that is a group's member or a copier."""
    members: dict[str, list[str]] = {}
    for name, client in running_clients(plan).items():
        if client.restarts_after_crash:
            members.setdefault(plan.stated_name(name), []).append(name)
    return members


def deployments(plan: Plan) -> dict[str, int]:
    """Return the number of instances of each stated client that is in a group."""
    stated = plan.stated_clients
    members = group_members(plan).items()
    return {name: len(instances) for name, instances in members if stated[name].group or stated[name].share_group}


def member_targets(plan: Plan) -> list[Target]:
    """Return one instance of each member. If some may get no records, the group decides which, so return them all."""
    names: list[str] = []
    for instances in group_members(plan).values():
        names += instances if may_be_idle(plan, plan.clients[instances[0]]) else instances[:1]
    return [Target(name, name) for name in names]


def may_be_idle(plan: Plan, member: Client) -> bool:
    """Whether an instance of a member may get no records."""
    if member.group is None:
        return False
    clients = running_clients(plan).values()
    size = sum(client.group == member.group for client in clients)
    for name in member.read_topics:
        partitions = topic_size(plan, name).partitions
        has_idle_partition = len(set().union(*_used_partitions(plan, name))) < partitions
        has_sticky_writer = any(client.writes == name and client.partitioner == "sticky" for client in clients)
        if has_idle_partition or has_sticky_writer or partitions < size:
            return True
    return False
