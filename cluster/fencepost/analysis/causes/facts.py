"""The facts that prove a cause. Each is a value that refers to trace events, and renders its own text.

For example, the loss of an acks=1 record has one fact, `TookOver(orders-0, 7, when)`. Its `when` identifies the
PartitionRoleChanged event of b2, and its text is "b2 became leader of orders-0 at 1.250s without offset 7".

To add a kind of cause, put its reason in `contract`, a class for each new fact here, and call `because` with the facts.
"""

from __future__ import annotations

from abc import abstractmethod

from fencepost.analysis.wording import listed
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.facts import Fact as TracedFact
from fencepost.base.trace.facts import Reference as Reference  # noqa: PLC0414


class Fact(TracedFact, frozen=True):
    """A fact of a cause. `Cause:` states it with its time, and an account beside its time."""

    @property
    def text(self) -> str:
        return self._clause(f" {self.when}")

    @property
    def sentence(self) -> str:
        """The fact without its time or a full stop. A name keeps its case."""
        clause = self._clause("")
        return clause if self._begins_with_name() else clause[0].upper() + clause[1:]

    @abstractmethod
    def _clause(self, at: str) -> str:
        """State the fact. `at` is its time after a space, or empty."""

    def _begins_with_name(self) -> bool:
        return True


class _UnnamedFact(Fact, frozen=True):
    """A fact that begins with an ordinary word."""

    def _begins_with_name(self) -> bool:
        return False


# --- logs ------------------------------------------------------------------------------------------


class TookOver(Fact, frozen=True):
    """A new leader started without the record at an offset."""

    partition: TopicPartition
    offset: int

    def _clause(self, at: str) -> str:
        return f"{self.when.node} became leader of {self.partition}{at} without offset {self.offset}"


class ElectedUncleanly(Fact, frozen=True):
    """A replica that was in neither the ISR nor the ELR was elected."""

    leader: str

    def _clause(self, at: str) -> str:
        return f"{self.leader} was elected from outside the ISR{at}"


class DisksFaulted(_UnnamedFact, frozen=True):
    """A fault took data from the disks of some nodes, or from one log directory of each."""

    action: str
    nodes: tuple[str, ...]
    directory: str = ""

    def _clause(self, at: str) -> str:
        part = f"{shown(self.directory)} on " if self.directory else ""
        return f"{self.action} of {part}{listed(self.nodes)}{at}"


class LogDeleted(Fact, frozen=True):
    """A broker or a step deleted the records below an offset."""

    by: str
    partition: TopicPartition
    below: int

    def _clause(self, at: str) -> str:
        return f"{self.by} deleted {self.partition} below offset {self.below}{at}"


class TopicRemoved(Fact, frozen=True):
    """A topic was deleted."""

    topic: str

    def _clause(self, at: str) -> str:
        return f"{self.topic} was deleted{at}"


# --- producers -------------------------------------------------------------------------------------


class SentWithoutAcks(Fact, frozen=True):
    """A workload sent a record with acks=0."""

    value: str

    def _clause(self, at: str) -> str:
        return f"{self.when.node} sent {self.value}{at}, and no broker acknowledged it"


class Rejected(Fact, frozen=True):
    """A broker did not append a client's batch. `role` says which batch it is, such as `the first attempt`."""

    role: str
    client: str
    error: str

    def _clause(self, at: str) -> str:
        return f"{self.when.node} rejected {self.role} from {shown(self.client)} with {self.error}{at}"


class Resent(Fact, frozen=True):
    """A leader appended a client library's retry of a stored batch. `age_ms` is set where the age matters."""

    client: str
    age_ms: int | None = None

    def _clause(self, at: str) -> str:
        what = "it" if self.age_ms is None else f"a batch that was {self.age_ms:,} ms old"
        return f"{shown(self.client)} resent {what} to {self.when.node}{at}"


class Reloaded(Fact, frozen=True):
    """A broker rebuilt its producer state from disk, because it started or truncated its log."""

    node: str

    def _clause(self, at: str) -> str:
        return f"{self.node} reloaded the log{at}"


class RetryRejected(Fact, frozen=True):
    """A leader took the retry of a stored batch for one that is out of order."""

    def _clause(self, at: str) -> str:
        return f"{self.when.node} rejected a retry with OUT_OF_ORDER_SEQUENCE_NUMBER{at}"


class Appended(Fact, frozen=True):
    """A leader appended a client's record. `role` says which record of an anomaly it is, such as `the copy`."""

    role: str
    client: str
    offset: int

    def _clause(self, at: str) -> str:
        return f"{self.when.node} appended {self.role} from {shown(self.client)} at offset {self.offset}{at}"


class TakenForRetry(_UnnamedFact, frozen=True):
    """A leader acknowledged a new batch without appending it, because it had an earlier batch's sequence."""

    def _clause(self, at: str) -> str:
        return f"a new producer got its predecessor's epoch, so its records were taken for retries{at}"


class ErrorSent(Fact, frozen=True):
    """A broker sent a client an error."""

    client: str
    api: str
    error: str

    def _clause(self, at: str) -> str:
        return f"{self.when.node} responded to {self.api} from {shown(self.client)} with {self.error}{at}"


# --- transactions ----------------------------------------------------------------------------------


class LeftOpen(Fact, frozen=True):
    """A transaction that is still open wrote its first record in a partition."""

    transactional_id: str
    offset: int

    def _clause(self, at: str) -> str:
        return f"{shown(self.transactional_id)} wrote offset {self.offset}{at} and has not ended its transaction"


class EndedByEarlierRequest(_UnnamedFact, frozen=True):
    """A marker ended a transaction whose producer had not requested that yet."""

    client: str
    is_commit: bool

    def _clause(self, at: str) -> str:
        return f"an earlier request of {shown(self.client)} {'committed' if self.is_commit else 'aborted'} it{at}"


class AbortedByOperator(Fact, frozen=True):
    """A leader wrote the abort marker that an operator had requested."""

    partition: TopicPartition
    offset: int

    def _clause(self, at: str) -> str:
        return f"{self.when.node} wrote the operator's abort marker at {self.partition}@{self.offset}{at}"


class MarkerRemoved(Fact, frozen=True):
    """A compaction removed a transaction's marker that another replica had not copied."""

    partition: TopicPartition
    offset: int
    replica: str

    def _clause(self, at: str) -> str:
        marker = f"the marker at {self.partition}@{self.offset}"
        return f"{self.when.node} removed {marker}{at}, before {self.replica} had copied it"


class Compacted(Fact, frozen=True):
    """A replica compacted its log below an offset."""

    partition: TopicPartition
    below: int

    def _clause(self, at: str) -> str:
        return f"{self.when.node} compacted {self.partition} below offset {self.below}{at}"


# --- consumers -------------------------------------------------------------------------------------


class Positioned(Fact, frozen=True):
    """A consumer's position jumped to an offset: by itself if `is_seek`, or else after a lookup or an error."""

    client: str
    partition: TopicPartition
    offset: int
    is_seek: bool

    def _clause(self, at: str) -> str:
        verb = "continued" if self.is_seek else "resumed"
        return f"{shown(self.client)} {verb} {self.partition} at offset {self.offset}{at}"


class Fetched(Fact, frozen=True):
    """A broker sent a client the record at an offset."""

    client: str
    partition: TopicPartition
    offset: int

    def _clause(self, at: str) -> str:
        return f"{shown(self.client)} fetched {self.partition}@{self.offset}{at}"


class Processed(Fact, frozen=True):
    """An application reported that it had processed a record."""

    partition: TopicPartition
    offset: int

    def _clause(self, at: str) -> str:
        return f"{self.partition}@{self.offset} was processed{at}"


class Assigned(Fact, frozen=True):
    """A coordinator assigned a partition to a member."""

    client: str
    partition: TopicPartition

    def _clause(self, at: str) -> str:
        return f"{self.partition} was assigned to {shown(self.client)}{at}"


class Revoked(Fact, frozen=True):
    """A member gave up a partition while it was processing a batch of it."""

    client: str
    partition: TopicPartition

    def _clause(self, at: str) -> str:
        return f"{shown(self.client)} gave up {self.partition} in the middle of a batch{at}"


class Committed(Fact, frozen=True):
    """A group's offset was committed. `client` is empty if the committer is not known."""

    group: str
    client: str
    offset: int

    def _clause(self, at: str) -> str:
        committer = shown(self.client) if self.client else f"group {shown(self.group)}"
        return f"{committer} committed offset {self.offset}{at}"

    def _begins_with_name(self) -> bool:
        return bool(self.client)


class FoundNoOffset(_UnnamedFact, frozen=True):
    """A coordinator had no offset for a group that had never committed one in a partition."""

    group: str
    partition: TopicPartition

    def _clause(self, at: str) -> str:
        return f"group {shown(self.group)} had not committed an offset for {self.partition}{at}"


class StaleOffsetReturned(_UnnamedFact, frozen=True):
    """A coordinator that was still catching up, or had been replaced, returned an offset. -1 stands for none."""

    offset: int

    def _clause(self, at: str) -> str:
        returned = "no offset" if self.offset < 0 else f"offset {self.offset}"
        return f"coordinator {self.when.node}, which was not up to date, returned {returned}{at}"


class RejectedByFollower(_UnnamedFact, frozen=True):
    """A follower responded to a consumer's fetch beyond its log end with OFFSET_OUT_OF_RANGE."""

    client: str
    position: int
    log_end_offset: int

    def _clause(self, at: str) -> str:
        rejected = f"rejected offset {self.position} from {shown(self.client)} with OFFSET_OUT_OF_RANGE"
        return f"follower {self.when.node}, whose log ended at {self.log_end_offset}, {rejected}{at}"


class OffsetGone(_UnnamedFact, frozen=True):
    """A coordinator removed a committed offset."""

    group: str
    has_expired: bool

    def _clause(self, at: str) -> str:
        return f"the offset of group {shown(self.group)} {'expired' if self.has_expired else 'was deleted'}{at}"


class ResetByOperator(Fact, frozen=True):
    """A client that is not one of a group's consumers set its offset."""

    partition: TopicPartition
    offset: int

    def _clause(self, at: str) -> str:
        return f"{self.partition} was reset to offset {self.offset}{at}"


class LookedUp(Fact, frozen=True):
    """A consumer looked up one end of a log: `earliest` or `latest`."""

    client: str
    end: str

    def _clause(self, at: str) -> str:
        return f"{shown(self.client)} looked up the {self.end} offset{at}"


# --- histories -------------------------------------------------------------------------------------


class SendFailed(Fact, frozen=True):
    """The caller of a send got an error."""

    client: str
    error: str

    def _clause(self, at: str) -> str:
        return f"{shown(self.client)} got {shown(self.error)} for its first send{at}"


class GaveUp(Fact, frozen=True):
    """A workload's producer gave up on a record, because it reached a limit."""

    client: str
    error: str

    def _clause(self, at: str) -> str:
        return f"{shown(self.client)} gave up on a record with {shown(self.error)}{at}"


class Polled(Fact, frozen=True):
    """A consumer handed a record to the application."""

    client: str
    partition: TopicPartition
    offset: int

    def _clause(self, at: str) -> str:
        return f"{shown(self.client)} polled {self.partition}@{self.offset}{at}"


class Sought(Fact, frozen=True):
    """An application called seek."""

    client: str
    partition: TopicPartition
    offset: int

    def _clause(self, at: str) -> str:
        return f"{shown(self.client)} sought to {self.partition}@{self.offset}{at}"


class CommitFailed(_UnnamedFact, frozen=True):
    """The caller of a commit got an error."""

    client: str
    error: str

    def _clause(self, at: str) -> str:
        return f"the commit of {shown(self.client)} failed with {shown(self.error)}{at}"


class BeganAborted(Fact, frozen=True):
    """An application began a transaction that was later aborted."""

    client: str

    def _clause(self, at: str) -> str:
        return f"{shown(self.client or self.when.node)} began the transaction{at}"


# --- share groups ----------------------------------------------------------------------------------


class Delivered(_UnnamedFact, frozen=True):
    """A leader acquired a record for a member of a share group, for the `attempt`th time."""

    partition: TopicPartition
    offset: int
    attempt: int
    limit: int

    def _clause(self, at: str) -> str:
        attempt = f"attempt {self.attempt} of {self.limit}"
        return f"a member acquired {self.partition}@{self.offset}{at} ({attempt})"


class Locked(_UnnamedFact, frozen=True):
    """A leader locked a record for a member, which did not acknowledge it in time."""

    partition: TopicPartition
    offset: int
    lock_ms: int

    def _clause(self, at: str) -> str:
        return f"a member acquired {self.partition}@{self.offset}{at} with a lock of {self.lock_ms:,} ms"


class Acknowledged(_UnnamedFact, frozen=True):
    """A leader applied a member's decision about a record. `verb` is `accepted` or `released`."""

    partition: TopicPartition
    offset: int
    verb: str

    def _clause(self, at: str) -> str:
        return f"a member {self.verb} {self.partition}@{self.offset}{at}"


class SessionClosed(_UnnamedFact, frozen=True):
    """A leader released the locks of a member whose share session had ended."""

    def _clause(self, at: str) -> str:
        return f"the member's session at {self.when.node} ended{at}"


class ShareStateLoaded(Fact, frozen=True):
    """A leader read a share group's state from its coordinator."""

    partition: TopicPartition

    def _clause(self, at: str) -> str:
        return f"{self.when.node} loaded the group's state of {self.partition}{at}"


class ShareReset(_UnnamedFact, frozen=True):
    """An administrator moved or deleted a share group's start offset."""

    partition: TopicPartition

    def _clause(self, at: str) -> str:
        return f"the group's state of {self.partition} was reset{at}"


class StartOffsetMoved(_UnnamedFact, frozen=True):
    """A share group's start offset was stored, or chosen by a leader."""

    partition: TopicPartition
    offset: int

    def _clause(self, at: str) -> str:
        return f"the group's start offset in {self.partition} became {self.offset}{at}"
