"""The causes that concern no single input, and those that several checkers share. Without evidence, it is unknown."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Sequence

from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import (
    ClientConnected,
    ClientDisconnected,
    RecordsFetched,
    RequestFailed,
)
from fencepost.base.trace.events import BrokerStateChanged
from fencepost.base.trace.groups import JoinRequested, OffsetFetched, TxnOffsetCommitted
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import Activity, LostWrite, Repeat
from fencepost.service.result import Cause, counted
from fencepost.service.verdict.diagnosis.advice import KAFKA_GO, setting, uses
from fencepost.service.verdict.evidence.facts import (
    ErrorReturned,
    Fetched,
    FetchedUncommitted,
    InputFact,
    Polled,
    Sought,
    WriteDropped,
    WriteRejected,
    because,
)
from fencepost.service.verdict.evidence.run_facts import UNNAMED, RunFacts

UNKNOWN = Cause("unknown", "unknown. Nothing that the brokers saw explains it; see the service's log.")
ALSO_WITHOUT_FAULTS = Cause(
    "unknown",
    "unknown. The baseline has the same failure without any fault, so these faults may have nothing to do with it.",
    "correct the service or the contract until the baseline passes.",
)
SEVERAL_GROUPS = Cause(
    "unknown", "unknown. Several groups read these inputs, and the brokers cannot see which one owed this output."
)
RESENT_AFTER_RESTART = Cause(
    "reprocessed",
    "the service's process ended after these records were stored, and the next one sent them again.",
    "give each record an ID, and deduplicate by it downstream.",
)
RENUMBERED = Cause(
    "no-state",
    "these writes were pending when the service's process ended, and the next process started from the beginning.",
    "if these records matter, store them durably until Kafka confirms them.",
)

_OFFSET_APIS = ("AddOffsetsToTxn", "TxnOffsetCommit")
_COORDINATOR_ERRORS = (
    "NOT_COORDINATOR",
    "COORDINATOR_NOT_AVAILABLE",
    "COORDINATOR_LOAD_IN_PROGRESS",
    "CONCURRENT_TRANSACTIONS",
)
_ROUTINE_ERRORS = ("MEMBER_ID_REQUIRED", "UNSUPPORTED_VERSION", "CONCURRENT_TRANSACTIONS")
CHECK_SENDS = "check the result of every send, and retry or exit without committing. Review the delivery timeout."
ACKNOWLEDGE_LATER = (
    "acknowledge a record to its sender, or mark it as sent in an outbox, only after Kafka confirms it. "
    "An outbox must retry without a limit, also at start-up."
)


def client_name(client_id: str) -> str:
    """Return how a cause refers to a client."""
    return f'client "{shown(client_id)}"' if client_id else "the service"


def explain_lost_batch(activity: Activity, lost: LostWrite, *proof: InputFact) -> Cause:
    """Explain a write that an election dropped."""
    when = RunFacts(activity).at(lost.dropped_us or lost.write.appended_us)
    proof = proof or (WriteDropped(when, partition=lost.write.key, has_id=False, lost=lost),)
    if lost.is_due_to_acks:
        text = f"{client_name(lost.write.event.client)} produces with {lost.explanation}"
        return because("acks", text, f"set {setting(activity, 'acks')}.", *proof)
    text = lost.explanation or f"a new leader of {lost.write.key} lacked acknowledged data."
    fix = "check the replication factor, min.insync.replicas and unclean leader election."
    return because("cluster", text, fix, *proof)


def unproven(failure: WriteDropped | WriteRejected) -> Cause:
    """Report a failed write that may or may not have held the missing output."""
    if isinstance(failure, WriteRejected):
        observed = f"Writes to {failure.partition} were rejected with {failure.event.error}"
    else:
        observed = f"A new leader of {failure.partition} lacked writes"
        observed += f" with acks={failure.lost.write.event.acks}" if failure.lost.is_due_to_acks else ""
    return Cause("unknown", f"unknown. {observed}, but the IDs in them are not known.")


def explain_no_acks(activity: Activity, client_id: str, failure: InputFact) -> Cause:
    """Explain a write with acks=0 that failed."""
    unseen = (
        f"never saw {failure.event.error}" if isinstance(failure, WriteRejected) else "cannot notice a failed write"
    )
    text = f"{client_name(client_id)} produces with acks=0, so it {unseen}."
    return because("acks", text, f"set {setting(activity, 'acks')}.", failure)


def explain_rejection(activity: Activity, rejected: WriteRejected) -> Cause:
    """Explain a rejected write that was never stored."""
    batch = rejected.event
    if batch.acks == 0:
        return explain_no_acks(activity, batch.client, rejected)
    text = f"writes of {client_name(batch.client)} were rejected with {batch.error}"
    # Without `has_id`, the rejected batch held the output of a nearby input, and not the missing output itself. That
    # was presumably queued behind the batch in the producer, and was given up with it.
    if not rejected.has_id:
        text += ", and it gave them up. These records are missing beside those, and never reached a broker."
        return because("delivery-error", text, CHECK_SENDS, rejected)
    if rejected.attempts > 1:
        text += f". It tried one {rejected.attempts} times, and then moved on."
        fix = "when the retries run out, exit without committing, or raise their limit and the delivery timeout."
        return because("delivery-error", text, fix, rejected)
    return because("delivery-error", f"{text}, and it moved on without writing these records.", CHECK_SENDS, rejected)


def explain_lost_dead_letter(rejected: WriteRejected) -> Cause:
    """Explain a malformed input that has no dead letter."""
    text = f"its dead letter was rejected with {rejected.event.error}, and the service moved on without another."
    fix = "check the result of a dead letter's send too, and retry or exit without committing."
    return because("delivery-error", text, fix, rejected)


def explain_unsent(error: str, *proof: InputFact) -> Cause:
    """Explain records that were pending in a process that ended, and that its successor did not send."""
    pending = f"writes that had been rejected with {error} were pending" if error else "it had accepted these inputs"
    text = f"{pending} when the service's process ended, and the next process did not send them."
    return because("not-resent", text, ACKNOWLEDGE_LATER, *proof)


def explain_seek(seek: Sought, poll: Polled | None) -> Cause:
    """Explain an input that a seek left behind. `poll` had returned it before."""
    state = "it had polled but not finished" if poll else "it never polled"
    text = f"the service sought to {seek.target}, past records that {state}."
    fix = "seek to the first unfinished record of each partition. Store an offset only together with its work."
    return because("seek", text, fix, poll, seek)


def explain_unprocessed(received: Polled | Fetched, sequel: str, *proof: InputFact | None) -> Cause:
    """Explain an input that the service got, and then left. `sequel` says what it did instead."""
    source = "a poll" if isinstance(received, Polled) else "a fetch"
    text = f"{source} returned the record, and it was neither processed nor fetched again. The service {sequel}."
    fix = "finish every record of a poll before you commit past it. After an error, retry it, seek back to it, or exit."
    return because("not-processed", text, fix, received, *proof)


def explain_retry(activity: Activity, repeat: Repeat, *proof: InputFact) -> Cause | None:
    """Explain a duplicate by the missing acknowledgement of its original, or return None if that is not the cause.

    `repeat.kind` is "retry" if the producer sent the record again, and "resend" if the application did. Enabling
    idempotence does not prevent a resend, so one through a producer without idempotence gets no cause here.
    """
    batch = repeat.earlier
    is_idempotent = batch.producer_id >= 0
    if not repeat.is_unacknowledged or (repeat.kind == "resend" and not is_idempotent):
        return None
    text = f"{client_name(batch.client)} resent records that were stored but not acknowledged"
    if not is_idempotent:
        return because(
            "retry", f"{text}, and it is not idempotent.", f"set {setting(activity, 'idempotence')}.", *proof
        )
    fix = "leave retries to the producer: idempotence does not cover a second send() call."
    return because("resend", f"{text}, with a new producer ID or sequence number.", fix, *proof)


def explain_phantom(activity: Activity, topics: Collection[str]) -> Cause:
    """Explain output for aborted input by a consumer that reads aborted records of `topics`, or else return UNKNOWN."""
    if uses(activity, KAFKA_GO):
        text = "the service uses kafka-go, which as of 0.4.48 returns aborted records even with kafka.ReadCommitted."
        return Cause("read-uncommitted", text, "if its input is written in transactions, read it with another library.")
    for traced in activity.select(RecordsFetched):
        fetch = traced.event
        if fetch.topic in topics and not fetch.committed_only:
            text = f"{client_name(fetch.client)} fetches with read_uncommitted, which includes aborted records."
            fix = f"set {setting(activity, 'read-committed')}."
            return because(
                "read-uncommitted", text, fix, FetchedUncommitted(RunFacts(activity).of(traced), fetch.topic)
            )
    return UNKNOWN


def explain_wrong_value(verify: Verify, activity: Activity, surplus: float, topics: Collection[str]) -> Cause:
    """Explain final values that include too much input if `surplus` is positive, and too little if it is negative.

    Too much is explained by input that the test aborted or duplicated on purpose (`inject`), or by a second fetch. Too
    little is explained by a write that the brokers lost, or by a restart. `topics` hold the values.
    """
    if verify.inject == "aborted" and surplus > 0:
        return explain_phantom(activity, verify.input_topics)
    if verify.inject == "duplicate" and surplus > 0:
        return Cause("duplicate-input", "the input held some records twice, and both counted.", "deduplicate by ID.")
    cursors = [cursor for partition in activity.partitions_read() for cursor in activity.cursors(partition)]
    if surplus > 0 and any(cursor.has_redeliveries for cursor in cursors):
        text = "the values include too much input. The service fetched input again that its state already included."
        fix = "store the state and the offsets in one transaction."
        if any(batch.event.topic.endswith("-changelog") for batch in activity.batches):
            fix += " In Kafka Streams, set processing.guarantee=exactly_once_v2."
        return because("reprocessed", text, fix, _first_redelivery(activity))
    # A lost record of another topic, such as one for events or logs, does not change these values.
    contributing_topics = {*topics, *verify.via, *(fetch.topic for fetch in activity.events(RecordsFetched))}
    lost = [batch for batch in activity.lost_batches() if batch.write.event.topic in contributing_topics]
    if surplus < 0 and lost:
        return explain_lost_batch(activity, lost[0])
    if surplus < 0 and any(cursor.was_replaced for cursor in cursors):
        return _explain_lost_state(activity)
    # A feed submits input to the service directly, so there are no offsets.
    if surplus < 0 and verify.feed is not None and activity.select(ProgramExited):
        text = "the values lack some input. A new process continued without inputs that the last one had acknowledged."
        fix = "store the state durably before you acknowledge an input."
        return because("state-lost", text, fix, *RunFacts(activity).exits[-1:])
    return UNKNOWN


def _explain_lost_state(activity: Activity) -> Cause:
    """Explain values that lack input after a partition changed its owner, which need not be a new process."""
    run = RunFacts(activity)
    fix = "store the state durably with the offsets, and load it on each assignment."
    if fetches := _regained_partition(activity, run):
        other, again = fetches
        text = (
            f"the values lack some input. {again.process} read {again.partition} again after {other.process} had it, "
            "so any state that it had kept in memory was stale."
        )
        return because("state-lost", text, fix, other, again)
    successor = "A new process" if run.exits and run.runs_one_at_a_time else "A partition's next owner"
    text = f"the values lack some input. {successor} continued from offsets that its state did not include."
    return because("state-lost", text, fix, *run.exits[-1:])


def _regained_partition(activity: Activity, run: RunFacts) -> tuple[Fetched, Fetched] | None:
    """Find a process that lost a partition and got it back at a later offset, so that its state may be stale.

    If A fetches from offset 0, B from 5, and A again from 9, the result is the fetches from 5 and from 9.
    """
    owners: dict[TopicPartition, list[Fetched]] = defaultdict(list)
    for traced in activity.select(RecordsFetched):
        event = traced.event
        partition = TopicPartition(event.topic, event.partition)
        process, earlier = run.process(traced.time_us, traced.node, event.connection), owners[partition]
        if process == UNNAMED or (earlier and earlier[-1].process == process):
            continue
        fetch = Fetched(run.of(traced), process, partition, event.first_offset)
        # A restarted instance keeps its name, so only fetches since the last exit are known to be from one process.
        exit_us = max((ended.time_us for ended in run.exits if ended.time_us < traced.time_us), default=0)
        had_it_before = any(owner.process == process and owner.time_us > exit_us for owner in earlier)
        if had_it_before and fetch.offset > earlier[-1].offset:
            return earlier[-1], fetch
        earlier.append(fetch)
    return None


def explain_crash(activity: Activity, time_us: int) -> Cause:
    """Explain an exit by a dependency's failure or an error response, unless the service had continued after that."""
    run, working_us = RunFacts(activity), _last_progress_us(activity, time_us)
    for outage in run.outages:
        if outage.time_us <= time_us and working_us <= outage.end_us:  # a client notices a reset at its next use
            fix = "reconnect and retry, unless it is meant to be restarted."
            text = f"the service exited {'while' if time_us <= outage.end_us else 'after'} {outage.clause}."
            return because("dependency-error", text, fix, outage)
    if (failure := last_failure(activity, working_us, time_us)) is None:
        return UNKNOWN
    text = f"the service exited after {failure.event.api} returned {failure.event.error}."
    fix = "handle the error, or upgrade the client library if it should have retried."
    return because("unhandled-error", text, fix, failure)


def explain_no_recovery(activity: Activity, doing: str = "dead-lettering") -> Cause:
    """Explain a service that still dead-letters or drops its input after the faults."""
    if not (outages := RunFacts(activity).outages):
        return UNKNOWN
    text = f"{outages[-1].clause}, and the service kept {doing} its input after that had ended."
    fix = "open a new connection after an error, or exit so that the service restarts."
    return because("not-recovered", text, fix, outages[-1])


def explain_stall(
    activity: Activity, start_us: int, end_us: int, *, first_broker_down: bool, stranded: Sequence[TopicPartition] = ()
) -> Cause:
    """Explain a period without progress.

    `first_broker_down` says whether the first bootstrap server was down. `stranded` have one replica, on a
    broker that was down.

    A cause is named only for a single bootstrap server, a single replica, a crash loop, or a known client bug.
    Otherwise it is unknown, and the text adds the closed connections or the last error.
    """
    launched_us, connected_us = activity.latest_us(ProgramStarted), activity.latest_us(ClientConnected)
    exits = [event for time_us, event in activity.exits() if start_us <= time_us <= end_us]
    # The service has connected before, but neither since its latest start nor since the stall began.
    has_not_reconnected = 0 < connected_us < min(launched_us, start_us)
    if first_broker_down and has_not_reconnected:
        text = "the service connected to no other broker while the first bootstrap server was down."
        return Cause("one-bootstrap-server", text, "list several brokers in bootstrap.servers.")
    if single_replica := _needs_single_replica(activity, stranded):
        return single_replica
    if len(exits) > 1:
        text = f"the service exits again after each restart: {exits[-1].last_line}"
        fix = "handle the error. If an unreadable record causes it, send that to a dead-letter topic."
        return because("crash-loop", text, fix, *RunFacts(activity).exits[-1:])
    if hang := librdkafka_hang(activity):
        return hang
    if closed := closed_connections(activity, start_us, end_us):
        fix = "if Apache Kafka 4 rejects that request too, upgrade the client library. See also the service's log."
        if release := _disconnects(activity, start_us, end_us)[-1].older_release:
            fix = f"pass --kafka-version {release}, which serves that request, or upgrade the client library."
        return Cause("unknown", f"unknown. Meanwhile, {closed}.", fix)
    # An error that the service overcame, such as one at its start, has nothing to do with the stall.
    working_us = max(_last_progress_us(activity, end_us), activity.latest_us(OffsetFetched))
    if (failure := last_failure(activity, working_us, end_us)) is None:
        return UNKNOWN
    text = f"unknown. The last error that the service received was {failure.event.error} from {failure.event.api}."
    return Cause("unknown", text)


def _needs_single_replica(activity: Activity, stranded: Sequence[TopicPartition]) -> Cause | None:
    """Return the cause if a partition that the service uses has lost its only replica.

    Creating a topic, subscribing to it, or writing to it before the first input does not show that the service needs
    it. Any of its partitions may get the next write, so a write counts for the whole topic. A write to a partition
    without a leader reaches no broker, so a best-effort write looks the same as one that the service waits for.
    """
    fetches = activity.select(RecordsFetched)
    first_fetch_us = fetches[0].time_us if fetches else 0
    written = {batch.event.topic for batch in activity.batches if batch.appended_us > first_fetch_us}
    read = {TopicPartition(fetch.event.topic, fetch.event.partition) for fetch in fetches}
    needed = next((key for key in stranded if key.topic in written or key in read), None)
    if needed is None:
        return None
    use = "writes to" if needed.topic in written else "reads"
    text = (
        f"the service {use} {needed.topic}, whose replication factor is 1. It stalled while {needed} had no leader. "
        "The brokers cannot see whether it was waiting for that partition."
    )
    fix = (
        f"create {needed.topic} with a replication factor of 3, or with -1 for the broker's default. "
        "If the service does not wait for that topic, look for another cause in its log."
    )
    return Cause("replication-factor", text, fix)


def closed_connections(activity: Activity, start_us: int, end_us: int) -> str:
    """Say how often and why brokers closed the service's connections in a period, or return an empty string."""
    closed = _disconnects(activity, start_us, end_us)
    if not closed:
        return ""
    return f"brokers closed {counted(len(closed), 'connection')} of the service: {shown(closed[-1].reason, 300)}"


def _disconnects(activity: Activity, start_us: int, end_us: int) -> list[ClientDisconnected]:
    """Return the connections that brokers closed in a period. Those for a removed request come last."""
    in_period = (one.event for one in activity.select(ClientDisconnected) if start_us <= one.time_us <= end_us)
    return sorted((event for event in in_period if event.reason), key=lambda event: bool(event.older_release))


def librdkafka_hang(activity: Activity) -> Cause | None:
    """Return the cause if a stall matches one of two bugs in librdkafka, in which it never sends its next request."""
    if not any("rdkafka" in connected.software for connected in activity.events(ClientConnected)):
        return None
    fix = "restart the service when it makes no progress, and see https://github.com/confluentinc/librdkafka/issues/"
    active_us = max(activity.latest_us(kind) for kind in (OffsetFetched, RecordsFetched, JoinRequested, ProgramStarted))
    # In the first hang, an OffsetFetch fails, and the consumer neither retries it, fetches nor joins again.
    failures = (failure.event for failure in activity.select(RequestFailed) if failure.time_us > active_us)
    errors = [failure.error for failure in failures if failure.api == "OffsetFetch"]
    if error := next((name for name in errors if name in ("NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE")), ""):
        text = f"OffsetFetch returned {error}, and the consumer read nothing afterwards."
        return Cause("client-bug", f"{text} This matches a known bug in librdkafka.", f"{fix}5586")
    # Find when the last transaction began. `begun_us` is 0 if there is none that the client left unfinished.
    begun_us, epoch = 0, -1
    for traced in activity.select(TransactionStateChanged):
        time_us, change = traced.time_us, traced.event
        if change.state == "Ongoing":
            begun_us, epoch = time_us, change.producer_epoch
        elif change.producer_epoch == epoch:  # the client ended it; a timeout bumps the epoch
            begun_us = 0
    were_offsets_rejected = any(
        failure.time_us > begun_us
        and failure.event.api in _OFFSET_APIS
        and failure.event.error not in _COORDINATOR_ERRORS
        for failure in activity.select(RequestFailed)
    )
    if were_offsets_rejected:
        return None  # it did send them, and the error reached the application
    launched_us = activity.latest_us(ProgramStarted)
    # The second hang follows the loss of a broker: an earlier transaction of this process had offsets, but not its
    # last.
    has_lost_broker = any(
        change.time_us > launched_us and change.event.state == "fenced"
        for change in activity.select(BrokerStateChanged)
    )
    last_transaction_lacks_offsets = launched_us < activity.latest_us(TxnOffsetCommitted) < begun_us
    if has_lost_broker and last_transaction_lacks_offsets:
        text = "a broker left the cluster, and the producer never added offsets to its last transaction."
        return Cause("client-bug", f"{text} This matches a known bug in librdkafka.", f"{fix}5511")
    return None


def _last_progress_us(activity: Activity, exit_us: int) -> int:
    """Return when a process last showed that it worked: by its start, its first fetch, a write or a commit."""
    started_us = max((start.time_us for start in activity.select(ProgramStarted) if start.time_us < exit_us), default=0)
    times_us = [
        next((fetch.time_us for fetch in activity.select(RecordsFetched) if fetch.time_us > started_us), 0),
        *(batch.appended_us for batch in activity.batches),
        *(commit.time_us for commits in activity.commits.values() for commit in commits),
    ]
    return max([started_us, *(time_us for time_us in times_us if time_us < exit_us)])


def last_failure(activity: Activity, start_us: int, end_us: int) -> ErrorReturned | None:
    """Return the last error response in a period, apart from those that clients also get in normal operation."""
    for failure in reversed(activity.select(RequestFailed)):
        if start_us <= failure.time_us <= end_us and failure.event.error not in _ROUTINE_ERRORS:
            return ErrorReturned(RunFacts(activity).of(failure), failure.event)
    return None


def _first_redelivery(activity: Activity) -> Fetched | None:
    """Return the first fetch that went back to an offset which the previous fetch of its partition had reached."""
    last_offsets: dict[TopicPartition, int] = {}
    for fetch in activity.select(RecordsFetched):
        partition = TopicPartition(fetch.event.topic, fetch.event.partition)
        if fetch.event.first_offset <= last_offsets.get(partition, -1):
            run = RunFacts(activity)
            process = run.process(fetch.time_us, fetch.node, fetch.event.connection)
            return Fetched(run.of(fetch), process, partition, fetch.event.first_offset, is_again=True)
        last_offsets[partition] = fetch.event.last_offset
    return None
