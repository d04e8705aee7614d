"""Says when brokers that replace a set-up with ZooKeeper survive less than it did, because they keep the metadata."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.cluster.network import Network
from fencepost.base.config.quorum import FAULT_TOLERANT_VOTERS
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.targets.local.node_status import Observation

_UNLIKE = "Unlike Kafka with ZooKeeper, this cluster"


def quorum_weakness(cluster: Observation) -> list[str]:
    """Return a warning if the cluster has lost its quorum, or would with one of several brokers."""
    voters = _broker_voters(cluster)
    if not 0 < len(voters) < FAULT_TOLERANT_VOTERS:
        return quorum_loss(cluster, ())
    return [
        f"{_UNLIKE} elects no leader while {' or '.join(voters)} is down, and loses its topics with that broker's "
        "disk. With three brokers, any one may fail."
    ]


def quorum_loss(cluster: Observation, faults: Sequence[ResolvedFault]) -> list[str]:
    """Return a warning if no majority of the voters runs and is connected under these faults."""
    voters = _broker_voters(cluster)
    absent = {name for name in voters if name not in cluster.replies}
    for fault in faults:
        leaves_majority = fault.verb == "rolling-restart" and len(voters) >= FAULT_TOLERANT_VOTERS  # one at a time
        if BY_VERB[fault.verb].interrupts_process and not leaves_majority:
            absent.update(fault.names)
    network = Network([fault.fired("") for fault in faults], cluster.spec.node_names)
    if not voters or any(network.reaches_majority(name, voters, absent) for name in voters if name not in absent):
        return []
    needed = voters[0] if len(voters) == 1 else f"a majority of {', '.join(voters)}"
    warning = f"{_UNLIKE} elects no leader and changes no ISR without {needed}, where its metadata is."
    wiped = {name for fault in faults if fault.verb == "wipe" and not fault.directory for name in fault.names}
    is_permanent = 2 * len({*voters} - wiped) <= len(voters)
    return [f"{warning} It cannot recover from this wipe." if is_permanent else warning]


def can_lose_quorum(fault: ResolvedFault) -> bool:
    """Whether a fault stops nodes or separates them."""
    return bool(fault.cuts) or BY_VERB[fault.verb].interrupts_process


def _broker_voters(cluster: Observation) -> Sequence[str]:
    """Only a dynamic quorum reports its voters, and only one that replaces ZooKeeper has no initial ones."""
    replaces_zookeeper = not cluster.spec.initial_voters and any(reply.voters for reply in cluster.replies.values())
    return cluster.voters() if replaces_zookeeper and len(cluster.brokers) > 1 else ()
