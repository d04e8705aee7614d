"""The record ledger: what clients wrote and read, indexed as trace events arrive.

Every record has exactly one outcome in its log, and one for each group that consumes it. The outcomes add up, and a
record without evidence is `unknown`. This package collects the evidence. `progress` derives the outcomes for groups,
`acknowledgements` the running counts of producers, and `outcomes.accounting` the final outcomes in logs. Checks,
conditions, counts and reports are queries on them.

A record is identified by its offset and the leader that appended it, because an offset is reused after a truncation.
Sets of records are ranges of offsets per leader. An example, in one partition:

    b1 leads, and acknowledges 0-9 with acks=1      written   b1: 0-9
    group billing fetches 0-3 and commits 4         delivered b1: 0-3
    b2 takes over with 0-7, and appends 8-11        written   b2: 8-11
    retention deletes the offsets below 6
    billing is out of range, and resumes at 6       its position changes from 4 to 6: out-of-range
    billing fetches 6-9                             delivered b1: 6-7, b2: 8-9

    orders: 6 stored, 6 removed, 2 lost             the lost ones are 8-9 of b1
    billing: 8 delivered, 2 skipped, 2 pending      4-5 were removed before they were read
"""

from __future__ import annotations

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.confirmations import Confirmations
from fencepost.analysis.clients.counts import Counts
from fencepost.analysis.clients.inference.reads import LedgerReads
from fencepost.analysis.clients.inference.repetitions import Repetitions
from fencepost.analysis.clients.shares import LedgerShares
from fencepost.analysis.cluster.deleted_names import DeletedNames
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.acknowledgements import Acknowledgements
from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.logs.connections import Connections
from fencepost.analysis.logs.timeline import Leadership, LogTimeline
from fencepost.analysis.logs.transactions import LedgerTransactions
from fencepost.analysis.logs.writes import Writes
from fencepost.base.ids import TopicPartition

__all__ = ["Ledger", "LedgerBatch"]


class Ledger:
    """A `TraceModel` passes it every event, after the timeline's model has applied that event.

    Without `keeps_details`, it omits the individual batches and commits. That suffices for `acknowledgements` and the
    outcomes of groups, but not for those of logs or for causes.
    """

    def __init__(self, timeline: LogTimeline, *, keeps_details: bool = True) -> None:
        """Create the parts that index what clients wrote and read, and list their event handlers in order."""
        self.timeline = timeline
        self.connections = Connections()
        self.transactions = LedgerTransactions(timeline)
        self.writes = Writes(timeline, self.connections, self.transactions, keeps_details=keeps_details)
        self.acknowledgements = Acknowledgements(timeline, self.writes, self.transactions)
        self.clients = Clients(timeline.model, self.writes, keeps_details=keeps_details)
        # It subscribes itself to the clients, so no reference to it is needed.
        Counts(timeline.model, self.clients)
        self.histories = self.clients.histories
        confirmations = Confirmations(self.clients, self.writes, self.transactions)
        self.shares = LedgerShares(timeline, keeps_details=keeps_details)
        self.reads = LedgerReads(timeline, self.connections, self.shares, keeps_details=keeps_details)
        self.repetitions = Repetitions(self.connections)
        writers = timeline, self.connections, self.transactions, self.writes, self.acknowledgements, confirmations
        self.write_handlers: list[Handlers] = [*(part.handlers for part in writers), *self.clients.handlers]
        self.read_handlers: list[Handlers] = [self.shares.handlers, self.reads.handlers]
        if keeps_details:
            self.read_handlers.append(self.repetitions.handlers)

    def probes(self, partition: TopicPartition, appender: Leadership) -> Ranges:
        """Return the offsets at which a leader appended built-in producers' probes. Groups' counts leave them out."""
        workloads = self.clients.workloads
        if workloads.first_probe_us is None or partition not in workloads.probe_offsets:
            return Ranges()
        return workloads.probe_offsets[partition].within(first=appender.end_before(workloads.first_probe_us))

    def forget(self, gone: DeletedNames) -> None:
        """Release what is known about deleted names, and the connections that have closed."""
        for part in (self.timeline, self.writes, self.acknowledgements, self.shares, self.reads):
            part.forget(gone)
        self.connections.compact()
