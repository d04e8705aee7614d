"""Partition leader election and eligible leader replicas (KIP-966; Kafka: `PartitionChangeBuilder`).

1. The leader comes from the ISR or, if that is empty, from the ELR: replicas that left when the ISR was below
   `min.insync.replicas`, so that nothing was committed without them. Both elections are clean.
2. If both are empty, the last known leader is elected when it returns, even if it has lost records. With the
   safeguards, the replicas' logs are compared instead (`recovery`).
3. Any other replica needs `unclean.leader.election.enable` or an operator.
4. An unclean leader is the only ISR member, and replicas with longer logs truncate.

For example, with replicas [1, 2, 3] and `min.insync.replicas=2`:

    event        ISR     ELR     leader
    3 fenced     [1, 2]  []      1       Records are still committed, so 3 falls behind.
    2 fenced     [1]     [2]     1       The high watermark stops, so 2 has every committed record.
    1 fenced     []      [1, 2]  none
    3 unfenced   []      [1, 2]  none    Electing 3 would be unclean.
    2 unfenced   [2]     [1]     2
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum

from msgspec import Struct

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.server.rules import KAFKA_RULES, ReplicationRules, clean_candidates, is_under_min_isr

Nodes = tuple[NodeId, ...]


class Election(Enum):
    """The type of an election."""

    PREFERRED = 0
    """Elect the first replica if it is in the ISR."""

    CLEAN = 1
    """Keep the current leader if it is still valid. Otherwise elect from the ISR, the ELR or the last known leader."""

    UNCLEAN = 2
    """Like CLEAN, but fall back to any active replica."""


class ElectionState(Struct, frozen=True):
    """The inputs of an election. `last_known_elr` holds the last leader once the ISR and ELR are empty."""

    replicas: Nodes
    isr: Nodes
    elr: Nodes
    last_known_elr: Nodes
    leader: NodeId


class ElectionResult(Struct, frozen=True):
    """The elected leader, or NO_NODE. An unclean leader may lack committed records."""

    leader: NodeId
    is_unclean: bool = False


def elect(
    state: ElectionState, election: Election, may_lead: Callable[[NodeId], bool], rules: ReplicationRules = KAFKA_RULES
) -> ElectionResult:
    """Choose a leader. `may_lead` tests whether a broker is active: registered, unfenced and not shutting down."""

    def is_clean(node: NodeId) -> bool:
        return node in clean_candidates(state.isr, state.elr) and may_lead(node)

    preferred = state.replicas[0]
    if election is Election.PREFERRED and is_clean(preferred):
        return ElectionResult(preferred)
    if is_clean(state.leader):
        return ElectionResult(state.leader)
    running = tuple(filter(may_lead, state.replicas))
    chosen = rules.elect(state.replicas, state.isr, state.elr, running)
    if chosen != NO_NODE:
        return ElectionResult(chosen, is_unclean=chosen not in (*state.isr, *state.elr))
    if _can_elect_last_known_leader(state) and may_lead(state.last_known_elr[0]):
        return ElectionResult(state.last_known_elr[0], is_unclean=True)
    if election is Election.UNCLEAN and running:
        return ElectionResult(running[0], is_unclean=True)
    return ElectionResult(NO_NODE)


def _can_elect_last_known_leader(state: ElectionState) -> bool:
    return not clean_candidates(state.isr, state.elr) and len(state.last_known_elr) == 1


def eligible_leader_replicas(replicas: Nodes, candidates: Nodes, isr: Nodes, min_isr: int, lost: Nodes = ()) -> Nodes:
    """Return the ELR for a new ISR: the members of `candidates` (the previous ISR and ELR) that are not in the new ISR.

    The ELR is empty while the ISR has `min_isr` members, because records are then committed without the others.
    Replicas in `lost` are excluded: they shut down uncleanly and may have lost records (KIP-966). The result is in
    assignment order, so that equal sets produce equal records.
    """
    if not is_under_min_isr(isr, min_isr):
        return ()
    return tuple(node for node in replicas if node in candidates and node not in isr and node not in lost)
