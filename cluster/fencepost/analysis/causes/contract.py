"""The anomalies that Kafka permits under some configuration, each with its reason and source.

`permission` decides if a configuration can permit an anomaly. Whether it explains a particular record is decided by
`causes` from a trace, or by `history_causes` from what clients saw. Exploration takes its fault budget from here too.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from msgspec import Struct

from fencepost.analysis.causes.facts import Fact
from fencepost.analysis.cluster.setting import ClientSetting, Setting, TopicSetting
from fencepost.analysis.logs.timeline import DiskFault
from fencepost.base.cause_codes import CauseCode

COMMITTED_LOST = "committed-lost"
"""The anomaly of broker invariants in which a committed record is missing from a replica that should have it."""

ISR_UNCOVERED = "isr-uncovered"
"""The anomaly in which a leader does not wait for an electable replica, which can lose committed records."""

QUORUM_DAMAGED = "quorum-damaged"
"""The anomaly of Raft invariants in which a voter has lost its vote, its term or its log entries."""


@dataclass(frozen=True, slots=True)
class PermittedAnomaly:
    """Why an anomaly is not a bug, where that is documented, and the facts that prove it for one record.

    `code` names the kind of cause for programs. If it is `unknown`, the facts are only what was observed.
    """

    code: CauseCode
    reason: str
    source: str
    proof: tuple[Fact, ...] = ()

    @property
    def event(self) -> str:
        """The facts as text."""
        return "; ".join(fact.text for fact in self.proof)

    def because(self, *facts: Fact | None) -> PermittedAnomaly:
        """Return the same permission with more facts. None stands for a fact that the trace does not have."""
        return replace(self, proof=(*self.proof, *filter(None, facts)))

    def unproven(self) -> PermittedAnomaly:
        """Return the permission for an anomaly that the configuration allows, but that no event connects to it."""
        reason = f"the configuration allows it ({self.reason}), but no event shows that; the cause is unknown"
        return replace(self, code="unknown", reason=reason)


@dataclass(frozen=True, slots=True)
class Circumstances:
    """The input of a rule. `subscribed`: a group chose the consumer's partitions."""

    client: ClientSetting
    topic: TopicSetting
    setting: Setting
    disk_faults: DiskFault
    subscribed: bool = False


class Rule(Struct, frozen=True):
    """A condition under which the configuration permits some anomalies."""

    anomalies: tuple[str, ...]
    applies: Callable[[Circumstances], bool]
    permission: PermittedAnomaly


ACKED_LOST = ("lost-write", "unseen", "inconsistent-offsets", "nonmonotonic-send")
"""The anomalies that follow from losing an acknowledged record: it is missing, and its offset is reused."""

ANY_LOST = (
    *ACKED_LOST,
    "moved",
    "group-skip",
    "vanished",
    "poll-skip",
    "nonmonotonic-poll",
    "int-poll-skip",
    "int-nonmonotonic-poll",
    COMMITTED_LOST,
)
"""The anomalies that follow from losing a committed record, which consumers may also have read."""

MISSING = ("lost-write", "unseen", "vanished", "removed", "poll-skip", "int-poll-skip", "group-skip", "moved")
"""The anomalies that follow from deleting a record: it is missing, but its offset is not reused."""


def _copies_lost(case: Circumstances) -> int:
    """Count the replicas that may have restarted without some records that they had acknowledged.

    A power loss takes only unsynced data, of which there is none with flush.messages=1.
    """
    unsynced = 0 if case.topic.flush_messages == 1 else case.disk_faults.power_losses
    return unsynced + case.disk_faults.damaged_disks


def _has_spared_replica(case: Circumstances) -> bool:
    """Whether disk faults hit some replicas but not all. If they hit all, no replication setting would have helped."""
    return 0 < _copies_lost(case) < case.topic.replication_factor


_SEMANTICS = "Kafka documentation, message delivery semantics"
_SHARES = "KIP-932"
_ACKS = "Kafka documentation, producer config acks"

REBALANCE = PermittedAnomaly(
    "committed-offset",
    "a group moved the partition, and its new owner resumes at the committed offset",
    "Kafka documentation, consumer groups; Jepsen's Kafka tests: tolerated under subscribe",
)
RESUMED = PermittedAnomaly(
    "committed-offset", "the consumer returned to its group's committed offset", "Kafka documentation, consumer groups"
)
UNPROCESSED_COMMIT = PermittedAnomaly(
    "committed-offset", "the group committed an offset past records that it had not processed", _SEMANTICS
)
END_COMMITTED = PermittedAnomaly(
    "committed-offset",
    "the consumer went to the end of the log and committed that offset, without fetching the records before it",
    "Kafka documentation, KafkaConsumer.seekToEnd",
)
PASSED_OVER = PermittedAnomaly(
    "unknown", "the application fetched a record, and processed only later ones; the cause is unknown", _SEMANTICS
)
SEEK = PermittedAnomaly("seek", "the consumer moved its own position", "Kafka documentation, KafkaConsumer.seek")
PROCESSED_TWICE = PermittedAnomaly(
    "unknown", "the application reported a record twice that it had fetched once; the cause is unknown", _SEMANTICS
)
UNPROCESSED = PermittedAnomaly("unknown", "the brokers saw nothing that explains it; the cause is unknown", _SEMANTICS)
SHARED_CLIENT_ID = PermittedAnomaly(
    "unknown", "another reader has the group's client ID, so the cause is unknown: give each its own", _SEMANTICS
)
OPEN_TRANSACTION = PermittedAnomaly(
    "open-transaction", "read_committed consumers wait for the end of an earlier transaction", "KIP-98"
)
REDELIVERY = PermittedAnomaly(
    "committed-offset",
    "a group resumes at its committed offset, and repeats records processed after the last commit",
    f"{_SEMANTICS}: at least once",
)
COMMIT_BEHIND = PermittedAnomaly(
    "committed-offset",
    "a group resumes at its committed offset, and its last commit left out records that it had already processed",
    "Kafka documentation, KafkaConsumer: the committed offset is that of the next record to read",
)
COMMIT_FAILED = PermittedAnomaly(
    "committed-offset",
    "a member's commit was rejected or did not complete, so the group went back to records that it had processed",
    f"{_SEMANTICS}: at least once",
)
ABORTED_WORK = PermittedAnomaly(
    "aborted-transaction",
    "the work was part of an aborted transaction, and the application did not do it again",
    "KIP-98",
)
UNEXPLAINED_MOVE = PermittedAnomaly(
    "unknown", "the consumer's history does not show why its position jumped; the cause is unknown", _SEMANTICS
)
STALE_OFFSET = PermittedAnomaly(
    "committed-offset",
    "a coordinator returned an older offset than the group had committed",
    f"{_SEMANTICS}: at least once",
)
REVOKED_IN_BATCH = PermittedAnomaly(
    "committed-offset",
    "a KIP-848 member with manual commits and no rebalance listener gives up a partition in the middle of a batch, "
    "which the next owner repeats; on-revoke: commit prevents this",
    "KIP-848; Kafka documentation, ConsumerRebalanceListener",
)
FORMER_OWNER = PermittedAnomaly(
    "committed-offset",
    "a member that has lost a partition keeps working until it finds out, so two members process the same records",
    f"{_SEMANTICS}: at least once; KIP-345",
)
FETCHED_TWICE = PermittedAnomaly(
    "unknown", "the group fetched a record twice and processed it twice; the cause is unknown", _SEMANTICS
)
EARLY_COMMIT = PermittedAnomaly(
    "committed-offset",
    "a member commits before processing, so the records that it had not finished are skipped",
    f"{_SEMANTICS}: at most once",
)
EARLY_OFFSET_STORE = PermittedAnomaly(
    EARLY_COMMIT.code,
    "enable.auto.offset.store=true: a member can commit a record before processing it, so the records that it had not "
    "finished are skipped",
    "librdkafka documentation, consumer config enable.auto.offset.store",
)
RESET_TO_LATEST = PermittedAnomaly(
    "no-offset",
    "auto.offset.reset=latest: a consumer without a valid offset starts at the end of the log",
    "Kafka documentation, consumer config auto.offset.reset",
)
OPERATOR_RESET = PermittedAnomaly(
    "operator-reset", "an operator reset the group's offsets", "Kafka documentation, managing consumer groups"
)
INJECTED_ERROR = PermittedAnomaly(
    "injected-error", "the client acted on an error that a fault injected", "Kafka protocol guide, error codes"
)
PRODUCER_EXPIRED = PermittedAnomaly(
    "producer-expired",
    "a broker forgets a producer whose latest record is older than producer.id.expiration.ms, and accepts its retry",
    "KIP-854",
)
PRODUCER_STATE_RELOADED = PermittedAnomaly(
    "producer-state-reloaded",
    "a broker that reloads a log remembers only each producer's last batch, so it rejects the retry of an earlier one, "
    "and the producer sends its unanswered batches again with a new epoch",
    "KIP-360",
)
FIRST_BATCH_OVERTAKEN = PermittedAnomaly(
    "first-batch-overtaken",
    "a leader that has no batch of a producer accepts any sequence number, and then rejects the earlier batches, "
    "so the producer sends its unanswered batches again with a new epoch",
    "KIP-360",
)
ACKS_0 = PermittedAnomaly("acks-0", "acks=0: the producer does not wait for a broker to store the record", _ACKS)
ACKS_1 = PermittedAnomaly("acks-1", "acks=1: the leader acknowledges a record before it is replicated", _ACKS)
ACKS_0_OR_DELETED = PermittedAnomaly(
    "unknown", "acks=0 returns no offset, so the record may have been stored and deleted; the cause is unknown", _ACKS
)
UNCLEAN_ELECTION = PermittedAnomaly(
    "unclean-election",
    "unclean.leader.election.enable=true: a replica that lacks records may become leader",
    "Kafka documentation, topic config unclean.leader.election.enable; KIP-106",
)
FORCED_ELECTION = PermittedAnomaly(
    "unclean-election",
    "an operator requested an unclean election: a replica that lacks records may become leader",
    "KIP-460",
)
LAST_LEADER = PermittedAnomaly(
    "disk-loss",
    "every eligible replica shut down uncleanly, so the last leader returned although it had lost data",
    "KIP-966, last known leader",
)
RETENTION = PermittedAnomaly(
    "retention",
    "cleanup.policy=delete: records beyond retention.ms or retention.bytes are deleted, even if unread",
    "Kafka documentation, topic configs cleanup.policy and retention.ms",
)
DELETE_RECORDS = PermittedAnomaly("delete-records", "a DeleteRecords request removed them", "KIP-107")
TOPIC_DELETED = PermittedAnomaly("topic-deleted", "the topic was deleted", "Kafka documentation, modifying topics")
TOPIC_RECREATED = PermittedAnomaly(
    TOPIC_DELETED.code,
    "the topic was deleted and created again, and the group kept its position from the old one",
    TOPIC_DELETED.source,
)
RETRIES = PermittedAnomaly(
    "retry", "enable.idempotence=false: a retried batch may be stored twice or out of order", "KIP-98"
)
FAILED_RETRY = PermittedAnomaly(
    RETRIES.code, "a send fails if its retry is rejected, although an earlier attempt may be stored", _SEMANTICS
)
SENT_TWICE = PermittedAnomaly(
    "sent-twice", "the application sent the same record twice, which idempotence does not prevent", "KIP-98"
)
RETRY_IN_NEW_EPOCH = PermittedAnomaly(
    "retry-in-new-epoch",
    "an idempotent producer retried a batch under a new epoch, so the broker could not recognize it",
    "KIP-360",
)
SENT_AGAIN = PermittedAnomaly(
    "unknown", "the record was sent again, by the client library or by the application; the cause is unknown", "KIP-98"
)
SENT_LATE = PermittedAnomaly("sent-late", "the application sent a failed record again after later ones", "KIP-98")
ARRIVED_LATE = PermittedAnomaly(
    "unknown", "the application sent the record once, and it arrived after later ones; the cause is unknown", "KIP-98"
)
READ_UNCOMMITTED = PermittedAnomaly(
    "read-uncommitted",
    "isolation.level=read_uncommitted: the consumer sees open and aborted transactions",
    "KIP-98, consumer config isolation.level",
)
LATE_END_TXN = PermittedAnomaly(
    "late-end-txn",
    "transaction protocol version 1: a delayed EndTxn request ends the producer's next transaction",
    "KAFKA-17754; KIP-890",
)
OPERATOR_ABORT = PermittedAnomaly(
    "operator-abort",
    "an operator aborted a transaction in one partition while its coordinator still had it open",
    "KIP-664",
)
KEYLESS_COMPACTED = PermittedAnomaly(
    "compaction",
    "cleanup.policy=compact: compaction removes the records without a key that the topic had before",
    "Kafka documentation, log compaction",
)
MARKER_EXPIRED = PermittedAnomaly(
    "marker-expired",
    "cleanup.policy=compact: a replica that is behind for longer than delete.retention.ms can miss a transaction's "
    "marker, so the transaction stays open there or gets the outcome of its producer's next one",
    "Kafka documentation, topic config delete.retention.ms; Kafka's Cleaner.cleanInto",
)
UNVERIFIED_TRANSACTION = PermittedAnomaly(
    "legacy",
    "legacy transaction-verification: a late record opens a transaction that never ends, or joins the next one",
    "KIP-890",
)
DELIVERY_LIMIT = PermittedAnomaly(
    "delivery-limit",
    "a record that is not accepted within group.share.delivery.count.limit attempts is archived",
    _SHARES,
)
ACCEPTED_UNPROCESSED = PermittedAnomaly(
    "accepted", "an accepted record is never delivered again, even if its member does not finish it", _SHARES
)
NO_START_OFFSET = PermittedAnomaly(
    "no-offset", "the group had no stored start offset, so share.auto.offset.reset applied", _SHARES
)
LOCK_EXPIRED = PermittedAnomaly(
    "lock-expired", "a record that is not acknowledged within share.record.lock.duration.ms is delivered again", _SHARES
)
RELEASED = PermittedAnomaly("released", "a record that its member releases is delivered again", _SHARES)
SESSION_CLOSED = PermittedAnomaly(
    "session-closed", "the records of a member that leaves or disconnects are delivered again", _SHARES
)
LOCKS_LOST = PermittedAnomaly(
    "share-state-loaded",
    "locks are not stored, so a leader that loads the group's state delivers their records again",
    _SHARES,
)
ACKNOWLEDGEMENT_FAILED = PermittedAnomaly(
    LOCKS_LOST.code,
    "an acknowledgement that was never confirmed may not be stored, so its record is delivered again",
    _SHARES,
)
SHARE_STATE_LOST = PermittedAnomaly("offset-lost", "the share coordinator had lost an acknowledgement", _SHARES)
SHARE_READ_UNCOMMITTED = PermittedAnomaly(
    READ_UNCOMMITTED.code,
    "share.isolation.level=read_uncommitted: the group gets open and aborted transactions",
    _SHARES,
)

RULES: tuple[Rule, ...] = (
    Rule(("poll-skip", "nonmonotonic-poll"), lambda case: case.subscribed, REBALANCE),
    Rule(("group-repeat",), lambda case: True, REDELIVERY),
    Rule(("group-skip",), lambda case: case.client.stores_offsets_early, EARLY_OFFSET_STORE),
    Rule(("group-skip",), lambda case: case.client.commit == "before", EARLY_COMMIT),
    Rule(("group-skip",), lambda case: case.client.offset_reset == "latest", RESET_TO_LATEST),
    Rule(ACKED_LOST, lambda case: case.client.acks == "0", ACKS_0),
    Rule(ACKED_LOST, lambda case: case.client.acks == "1", ACKS_1),
    Rule(
        ANY_LOST,
        lambda case: _copies_lost(case) > 0 and case.topic.replication_factor == 1,
        PermittedAnomaly(
            "disk-loss",
            "replication factor 1: the only replica lost unsynced data or its disk",
            "Kafka documentation, replication",
        ),
    ),
    Rule(
        ANY_LOST,
        lambda case: _has_spared_replica(case) and case.topic.effective_min_isr == 1,
        PermittedAnomaly(
            "disk-loss",
            "min.insync.replicas=1: the ISR may shrink to one replica, and that one lost unsynced data or its disk",
            "KIP-966, motivation",
        ),
    ),
    Rule(
        ANY_LOST,
        lambda case: _has_spared_replica(case) and not case.setting.eligible_leader_replicas,
        PermittedAnomaly(
            "disk-loss",
            "eligible.leader.replicas.version=0: the last in-sync replica may lead again after losing data",
            "KIP-966, the last replica standing",
        ),
    ),
    Rule(
        ANY_LOST,
        lambda case: _copies_lost(case) >= case.topic.effective_min_isr,
        PermittedAnomaly(
            "disk-loss",
            "at least min.insync.replicas replicas lost unsynced data or their disks",
            "KIP-966, guarantees below min.insync.replicas unclean shutdowns",
        ),
    ),
    Rule(ANY_LOST, lambda case: case.topic.unclean_leader_election, UNCLEAN_ELECTION),
    Rule(ANY_LOST, lambda case: case.topic.forced_election, FORCED_ELECTION),
    Rule(
        (QUORUM_DAMAGED, *ANY_LOST),
        lambda case: case.disk_faults.damaged_voters > 0,
        PermittedAnomaly(
            "disk-loss",
            "a controller's disk was damaged, and Raft relies on it for the ISR of every partition",
            "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, section 5.2",
        ),
    ),
    Rule(MISSING, lambda case: case.topic.is_deleted, RETENTION),
    Rule(
        ("duplicate", "moved", "nonmonotonic-send", "int-nonmonotonic-send"),
        lambda case: not case.client.idempotence,
        RETRIES,
    ),
    Rule(
        ("int-send-skip",),
        lambda case: True,
        PermittedAnomaly(
            "interleaving",
            "records of several producers interleave in a partition",
            "Jepsen's Kafka tests: always tolerated",
        ),
    ),
    Rule(
        ("aborted-read", "precommitted-read"),
        lambda case: case.client.isolation == "read_uncommitted",
        READ_UNCOMMITTED,
    ),
    Rule(
        ("g0", "g1c-with-ww"),
        lambda case: True,
        PermittedAnomaly(
            "interleaving",
            "Kafka's transactions are atomic, but do not isolate writes from each other",
            "KIP-98; Jepsen's Kafka tests: always tolerated",
        ),
    ),
    Rule(
        ANY_LOST,
        lambda case: "truncation" in case.setting.legacy,
        PermittedAnomaly(
            "legacy",
            "legacy truncation: a follower truncates to its own high watermark, below what is committed",
            "KIP-101",
        ),
    ),
    Rule(
        ANY_LOST,
        lambda case: "epoch-lookup" in case.setting.legacy,
        PermittedAnomaly(
            "legacy",
            "legacy epoch-lookup: a follower compares one epoch only, and keeps records that its leader never had",
            "KIP-279",
        ),
    ),
    Rule(
        (*ANY_LOST, ISR_UNCOVERED),
        lambda case: "high-watermark" in case.setting.legacy,
        PermittedAnomaly(
            "legacy",
            "legacy high-watermark: a leader does not wait for replicas that may have joined the ISR",
            "KIP-497",
        ),
    ),
    Rule(
        ("poll-skip", "nonmonotonic-poll"),
        lambda case: "consumer-fencing" in case.setting.legacy,
        PermittedAnomaly(
            "legacy", "legacy consumer-fencing: a consumer keeps its offset in a log that was truncated", "KIP-320"
        ),
    ),
    Rule(
        ("aborted-read", "unseen", "vanished"),
        lambda case: "transaction-verification" in case.setting.legacy,
        UNVERIFIED_TRANSACTION,
    ),
)
"""The first rule that applies gives the reason, so those that need no fault come first."""


def permission(anomaly: str, case: Circumstances) -> PermittedAnomaly | None:
    """Return why a configuration permits an anomaly, or None if it rules it out."""
    return next((rule.permission for rule in RULES if anomaly in rule.anomalies and rule.applies(case)), None)
