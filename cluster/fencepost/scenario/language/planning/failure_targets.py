"""The zones, members and producers that the standard failures concern. `broker_targets` has the brokers."""

from __future__ import annotations

from math import ceil
from typing import NamedTuple

from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.keys.clients import Client, source_topics
from fencepost.scenario.language.planning.failure_own_steps import changes_brokers, topic_size
from fencepost.scenario.language.planning.plan import Plan

ROUND_US_MAX = 120 * US_PER_SECOND

_KEYS_MAX = 1000
_SPARSE_GAP_S = 2
_FIRST_RECORDS_MAX = 100


class Target(NamedTuple):
    """`name` ends the name of a case, and `selector` selects what fails."""

    name: str
    selector: str
    is_optional: bool = False
    """Whether the failure may hit nothing."""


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


def _used_partitions(plan: Plan, topic: str) -> set[int]:
    """Return the partitions of a topic that a client writes to or is assigned, or all if there are none."""
    clients = running_clients(plan).values()
    written = {index for client in clients if client.writes == topic for index in written_partitions(plan, client)}
    assigned = {client.partition for client in clients if topic in client.read_topics and client.partition is not None}
    return written | assigned or set(range(topic_size(plan, topic).partitions))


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
        has_idle_partition = len(_used_partitions(plan, name)) < partitions
        has_sticky_writer = any(client.writes == name and client.partitioner == "sticky" for client in clients)
        if has_idle_partition or has_sticky_writer or partitions < size:
            return True
    return False
