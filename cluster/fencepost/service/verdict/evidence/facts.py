"""The facts in the timeline of one input. In their texts, "it" is that input."""

from __future__ import annotations

import signal
from typing import ClassVar, Literal

from fencepost.base.cause_codes import CauseCode
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ProduceCompleted, RequestFailed
from fencepost.base.trace.facts import Fact
from fencepost.base.trace.histories import EARLIEST, LATEST
from fencepost.base.trace.programs import BatchReceived, ProgramExited
from fencepost.service.recording.activity import NEVER_US, LostWrite, Write
from fencepost.service.recording.sightings import LogLine, SinkRequest
from fencepost.service.result import Cause, SeenBy, TimelineLine, counted

_LOG_LINE_MAX = 1_000


class InputFact(Fact, frozen=True):
    """A fact whose text leaves out its time, which a timeline shows in a column."""

    seen_by: ClassVar[SeenBy] = "broker"

    @property
    def time_us(self) -> int:
        """When it happened."""
        return self.when.time_us

    @property
    def line(self) -> TimelineLine:
        """The fact as a result holds it."""
        return TimelineLine(type(self).__name__, self.when.at_s, self.seen_by, self.text)


def because(code: CauseCode, text: str, fix: str, *proof: InputFact | None) -> Cause:
    """Return a cause with its facts. None stands for a fact that the timeline does not have."""
    return Cause(code, text, fix, proof=tuple(fact.line for fact in proof if fact is not None))


def describe_status(status: int) -> str:
    """Return `status 1` or `signal 9`. As in `subprocess`, a negative status is the signal that ended the process."""
    return f"signal {-status}" if status < 0 else f"status {status}"


# --- reads -----------------------------------------------------------------------------------------


class InputStored(InputFact, frozen=True):
    """Fencepost or the test wrote the input to a topic. Without an offset, it is not readable there."""

    partition: TopicPartition
    offsets: tuple[int, ...]

    @property
    def text(self) -> str:
        if not self.offsets:
            return f"The input is sent to {self.partition.topic}, and is never committed."
        return f"The input is stored at {' and '.join(f'{self.partition}@{offset}' for offset in self.offsets)}."


class InputSubmitted(InputFact, frozen=True):
    """A feed gave the input to the service."""

    seen_by = "feed"
    is_acknowledged: bool

    @property
    def text(self) -> str:
        return f"The service {'acknowledges' if self.is_acknowledged else 'does not acknowledge'} the input."


class InputStopped(InputFact, frozen=True):
    """The test stopped sending input."""

    seen_by = "feed"
    text = "The input stops."


class InputResumed(InputFact, frozen=True):
    """The test sent input again, after a silence."""

    seen_by = "feed"
    text = "It still lacks output. More input is sent."


class Fetched(InputFact, frozen=True):
    """A Fetch response had the input, or a record with its ID."""

    process: str
    partition: TopicPartition
    offset: int
    is_again: bool = False
    closed_us: int = NEVER_US
    """When the connection of this fetch was closed."""

    @property
    def text(self) -> str:
        return f"{self.process} fetches {self.partition}@{self.offset}{' again' if self.is_again else ''}."


class FetchedUncommitted(InputFact, frozen=True):
    """A Fetch request had the isolation level read_uncommitted. It need not have returned the input."""

    topic: str

    @property
    def text(self) -> str:
        return f"The service begins to fetch {self.topic} with read_uncommitted."


class Committed(InputFact, frozen=True):
    """The first commit past the input. If it took effect after its process had ended, `outlived` is that end."""

    process: str
    partition: TopicPartition
    offset: int
    outlived: ProcessEnded | None = None

    @property
    def text(self) -> str:
        position = f"offset {self.offset} of {self.partition}, which is past it"
        if self.outlived:
            return f"A commit that was sent before the process ended takes effect: {position}."
        return f"{self.process} commits {position}."


class LastFetched(InputFact, frozen=True):
    """The last Fetch response with records of the input's partition."""

    partition: TopicPartition
    offset: int

    @property
    def text(self) -> str:
        return f"The service's last fetch from {self.partition} ends at offset {self.offset}."


class GroupEmptied(InputFact, frozen=True):
    """The last member of a group left, or its session expired."""

    group: str

    @property
    def text(self) -> str:
        return f"The group {shown(self.group)} loses its last member."


class StartedAtLatest(InputFact, frozen=True):
    """A consumer looked up the latest offset, and continued there."""

    partition: TopicPartition
    offset: int

    @property
    def text(self) -> str:
        return f"The service starts at the latest offset of {self.partition}, which is {self.offset}."


class Rejoined(InputFact, frozen=True):
    """A consumer sent JoinGroup."""

    group: str

    @property
    def text(self) -> str:
        return f"The group {shown(self.group)} rebalances."


class ErrorReturned(InputFact, frozen=True):
    """A request other than a write failed."""

    event: RequestFailed

    @property
    def text(self) -> str:
        return f"{self.event.api} returns {self.event.error}."

    @property
    def clause(self) -> str:
        """How a cause refers to it."""
        return f"{self.event.api} returned {self.event.error}"


# --- the application's own calls -------------------------------------------------------------------


class ClientFact(InputFact, frozen=True):
    """A call in the history of a producer or a consumer."""

    seen_by = "client"

    @property
    def client(self) -> str:
        """The name of the producer or the consumer, such as `billing#2`."""
        return shown(self.when.node)


class Polled(ClientFact, frozen=True):
    """A poll on the machine `host` returned the input, and `others` of its partition."""

    host: str
    others: int

    @property
    def text(self) -> str:
        others = f", with {counted(self.others, 'other record')}" if self.others else ""
        return f"A poll of {self.client} returns it{others}."


class LastPolled(ClientFact, frozen=True):
    """The last poll that returned records of the input's partition."""

    partition: TopicPartition
    offset: int

    @property
    def text(self) -> str:
        return f"{self.client} polls its last record from {self.partition}, at offset {self.offset}."


class Sought(ClientFact, frozen=True):
    """The application called seek in the input's partition."""

    partition: TopicPartition
    offset: int

    @property
    def target(self) -> str:
        """The new position."""
        position = {EARLIEST: "the beginning", LATEST: "the end"}.get(self.offset, f"offset {self.offset}")
        return f"{position} of {self.partition}"

    @property
    def text(self) -> str:
        return f"{self.client} seeks to {self.target}."


class Paused(ClientFact, frozen=True):
    """The application paused the input's partition."""

    partition: TopicPartition

    @property
    def text(self) -> str:
        return f"{self.client} pauses {self.partition}."


class ConsumerClosed(ClientFact, frozen=True):
    """The application closed a consumer."""

    @property
    def text(self) -> str:
        return f"The consumer {self.client} is closed."


class CallRaised(ClientFact, frozen=True):
    """A call failed. It need not have concerned the input."""

    call: str
    error: str

    @property
    def text(self) -> str:
        return f"In {self.client}, {shown(self.call)} raises {shown(self.error)}."

    @property
    def clause(self) -> str:
        """How a cause refers to it."""
        return f"{shown(self.call)} raised {shown(self.error)}"


class SendRaised(ClientFact, frozen=True):
    """The send of a record with the input's ID failed, in the call or in its future."""

    topic: str
    error: str

    @property
    def text(self) -> str:
        return f"Its send to {shown(self.topic)} raises {shown(self.error)} in {self.client}."

    @property
    def clause(self) -> str:
        """How a cause refers to it."""
        return f"its send to {shown(self.topic)} raised {shown(self.error)}"


# --- writes ----------------------------------------------------------------------------------------


class WriteFact(InputFact, frozen=True):
    """Something that happened to a batch. Unless it `has_id`, it is not known to belong to the input."""

    partition: TopicPartition
    has_id: bool

    @property
    def subject(self) -> str:
        """How a text refers to the batch."""
        return "Its write" if self.has_id else "A write of the service"


class WriteStored(WriteFact, frozen=True):
    """A leader appended a batch."""

    write: Write
    offset: int
    outcome: Literal["kept", "aborted", "truncated"]

    @property
    def text(self) -> str:
        acks = self.write.event.acks
        text = f"{self.subject} is stored at {self.partition}@{self.offset} on {self.write.leader}"
        # acks=all is -1 in the protocol, and is not worth a mention.
        text += f", with acks={acks}" if acks >= 0 else ""
        endings = {"kept": "", "aborted": ", in a transaction that is aborted", "truncated": ", but does not survive"}
        return f"{text}{endings[self.outcome]}."


class WriteDropped(WriteFact, frozen=True):
    """A new leader started without a batch that its producer had no reason to send again."""

    lost: LostWrite

    @property
    def text(self) -> str:
        if not self.lost.new_leader:  # an older recording lacks the election, so this has the time of the write
            return f"A later leader of {self.partition} will lack that write."
        return f"{self.lost.new_leader} leads {self.partition} without that write."


class WriteRejected(WriteFact, frozen=True):
    """The brokers rejected the attempts of one process with one error, the last at `last_us`."""

    event: ProduceCompleted
    attempts: int
    last_us: int

    @property
    def text(self) -> str:
        attempts = f" ({self.attempts:,} attempts)" if self.attempts > 1 else ""
        return f"{self.subject} to {self.partition} is rejected: {self.event.error}{attempts}."

    @property
    def clause(self) -> str:
        """How a cause refers to it."""
        return f"its write to {self.partition} was rejected with {self.event.error}"


class WriteUnanswered(WriteFact, frozen=True):
    """A batch reached a broker, and was seen neither stored nor rejected."""

    event: BatchReceived

    @property
    def text(self) -> str:
        return f"{self.subject} to {self.partition} reaches {self.when.node}, and gets no response."


class TransactionAborted(InputFact, frozen=True):
    """One of the service's transactions ended with an abort."""

    text = "A transaction of the service is aborted."


class OffsetOmitted(InputFact, frozen=True):
    """The transaction with the input's output was committed with the offsets of only the partitions `included`."""

    partition: TopicPartition
    included: tuple[TopicPartition, ...]

    @property
    def text(self) -> str:
        if not self.included:
            return "Its transaction commits without any offsets."
        included = ", ".join(map(str, self.included))
        return f"Its transaction commits with offsets for {included}, but none for {self.partition}."


class SinkCalled(InputFact, frozen=True):
    """A request with the input's ID reached a sink."""

    seen_by = "sink"
    request: SinkRequest

    @property
    def text(self) -> str:
        request = self.request
        effect = "" if request.has_effect else ", and has no effect"
        return f"{shown(request.method_and_path)} to {request.sink} gets status {request.status}{effect}."

    @property
    def clause(self) -> str:
        """How a cause refers to it."""
        return f"its request to {self.request.sink} got status {self.request.status}"


class RowSeen(InputFact, frozen=True):
    """The results command first printed the input's ID. It runs about once a second."""

    seen_by = "results"
    text = "The results have a row with its ID."


class FinalRead(InputFact, frozen=True):
    """What a destination held in the end. `later` counts the later inputs that have output there."""

    seen_by = "final read"
    destination: str
    count: int
    later: int

    @property
    def text(self) -> str:
        if self.count:
            return f"It has {counted(self.count, 'output')} in {self.destination}."
        later = counted(self.later, "later input has", "later inputs have") if self.later else "No later input has"
        return f"It has no output in {self.destination}. {later}."


# --- faults and the service's log ------------------------------------------------------------------


class ProcessEnded(InputFact, frozen=True):
    """A process of the service was killed or exited."""

    seen_by = "fault"
    process: str
    event: ProgramExited

    @property
    def text(self) -> str:
        if self.event.status == -signal.SIGKILL:
            return f"{self.process} is killed."
        return f"{self.process} exits with {describe_status(self.event.status)}."


class StillHeld(InputFact, frozen=True):
    """The simulator found the input in an unfinished handler when its process ended."""

    seen_by = "fault"
    text = "An unfinished handler still holds it."


class StopRequested(InputFact, frozen=True):
    """A step began to stop the service gracefully."""

    seen_by = "fault"
    text = "The service gets SIGTERM."


class Faulted(InputFact, frozen=True):
    """A fault changed the state of a broker, or paused or resumed the service."""

    seen_by = "fault"
    target: str
    state: str

    @property
    def text(self) -> str:
        return f"{self.target} is {self.state}."


class TrafficFaulted(InputFact, frozen=True):
    """A fault began to affect requests."""

    seen_by = "fault"
    label: str

    @property
    def text(self) -> str:
        return f"A fault begins: {self.label}."


class DependencyFailed(InputFact, frozen=True):
    """A dependency or a sink failed until `end_us`. If it `is_reachable`, only its responses were lost."""

    seen_by = "fault"
    clause: str
    end_us: int
    is_reachable: bool

    @property
    def text(self) -> str:
        return f"From this time, {self.clause}."


class Logged(InputFact, frozen=True):
    """A line of the service's log has the input's ID. It is only quoted: no verdict or cause depends on it."""

    seen_by = "your log"
    logged: LogLine

    @property
    def text(self) -> str:
        source = f"{self.logged.source}: " if self.logged.source else ""
        return source + shown(self.logged.text, _LOG_LINE_MAX)
