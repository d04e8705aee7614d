"""A batch that a leader appended, and whether its log still has it."""

from __future__ import annotations

from dataclasses import dataclass

from fencepost.analysis.model.ledger.connections import ObservedConnection
from fencepost.analysis.model.ledger.timeline import Leadership, PartitionLog
from fencepost.base.trace.clients import ProduceAppended


@dataclass(slots=True, eq=False)
class LedgerBatch:
    """A batch that a leader appended. `transaction` numbers the transactions of its producer ID."""

    event: ProduceAppended
    appended_us: int
    log: PartitionLog
    leader: Leadership
    connection: ObservedConnection
    transaction: int
    acknowledged_us: int | None = None
    is_discarded: bool = False
    """Whether the leader took it for a retry of the batch at these offsets, and acknowledged it without an append."""

    @property
    def offsets(self) -> range:
        """The offsets of the batch's records."""
        return range(self.event.base_offset, self.event.base_offset + self.event.count)

    @property
    def is_pending(self) -> bool:
        """Whether the batch has no acknowledgement, and its client may still wait for one."""
        return self.acknowledged_us is None and self.event.acks != 0

    @property
    def host(self) -> str:
        """The client's machine."""
        return self.connection.host

    @property
    def route(self) -> tuple[ObservedConnection, Leadership]:
        """The connection over which the batch arrived, and the leader that appended it."""
        return self.connection, self.leader

    @property
    def survives(self) -> bool:
        """Whether the batch has survived every election."""
        return not self.is_discarded and self.log.survives(self.leader, self.event.base_offset)

    @property
    def deleted_below(self) -> int:
        """The offset below which retention or an operator has deleted its log since it was appended."""
        later = [one for one in self.log.deletions if one.time_us >= self.appended_us]
        return max((one.below for one in filter(None, [*later, self.log.removal])), default=0)

    def is_cleaned(self, offset: int) -> bool:
        """Whether deletion or compaction, and not an election, may have removed one of its records."""
        return self.survives and offset < max(self.log.compacted_below, self.deleted_below)
