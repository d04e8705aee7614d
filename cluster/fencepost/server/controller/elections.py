"""Partition leader election and eligible leader replicas (KIP-966; Kafka: `PartitionChangeBuilder`).

1. The leader comes from the ISR or, if that is empty, from the ELR: replicas that left when the ISR was below
  `min.insync.replicas`, so that nothing was committed without them. Both elections are clean.
2. If both are empty, the replicas' logs are compared first (`recovery`).
3. Any other election is unclean, and needs `unclean.leader.election.enable` or an operator. It prefers the last known
  leader.
4. An unclean leader is the only ISR member, and replicas with longer logs truncate.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum

from msgspec import Struct

from fencepost.base.ids import NO_NODE, NodeId

Nodes = tuple[NodeId, ...]


class Election(Enum):
    """How far an election may go."""

    PREFERRED = 0
    """Give leadership back to the first replica if it is in the ISR."""

    CLEAN = 1
    """Keep the leader if it may stay, else take another that has every committed record."""

    UNCLEAN = 2
    """As clean; with nobody clean left, take any replica that runs."""


class ElectionState(Struct, frozen=True):
    """What an election looks at. `last_known_elr` is the last leader, once ISR and ELR are empty."""

    replicas: Nodes
    isr: Nodes
    elr: Nodes
    last_known_elr: Nodes
    leader: NodeId


class Elected(Struct, frozen=True):
    """The outcome; nobody is NO_NODE. An unclean leader may lack committed records."""

    leader: NodeId
    is_unclean: bool = False


def elect(electorate: ElectionState, election: Election, may_lead: Callable[[NodeId], bool]) -> Elected:
    """Choose a leader. `may_lead` says who is running: registered, unfenced, not shutting down."""

    def is_clean(node: NodeId) -> bool:
        eligible = electorate.isr or electorate.elr
        return node in eligible and may_lead(node)

    preferred = electorate.replicas[0]
    if election is Election.PREFERRED and is_clean(preferred):
        return Elected(preferred)
    if is_clean(electorate.leader):
        return Elected(electorate.leader)
    for node in electorate.replicas:
        if is_clean(node):
            return Elected(node)
    if election is Election.CLEAN:
        return Elected(NO_NODE)
    if _last_leader_may_return(electorate) and may_lead(electorate.last_known_elr[0]):
        return Elected(electorate.last_known_elr[0], is_unclean=True)
    if election is Election.UNCLEAN:
        for node in electorate.replicas:
            if may_lead(node):
                return Elected(node, is_unclean=True)
    return Elected(NO_NODE)


def _last_leader_may_return(electorate: ElectionState) -> bool:
    return not electorate.isr and not electorate.elr and len(electorate.last_known_elr) == 1


def eligible_leader_replicas(replicas: Nodes, had: Nodes, isr: Nodes, min_isr: int, lost: Nodes = ()) -> Nodes:
    """Return the ELR beside a new ISR: of those who `had` everything (the old ISR and ELR), who is not in it any more.

    Empty as long as the ISR has `min_isr` members, because then records are committed without the others.
    `lost` are replicas that stopped uncleanly and may lack records that they had (KIP-966). In order of
    assignment, so that the same members make the same record.
    """
    if len(isr) >= min(min_isr, len(replicas)):
        return ()
    return tuple(node for node in replicas if node in had and node not in isr and node not in lost)
