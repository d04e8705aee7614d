"""The code of every cause that a result can have. Programs read them, so a code is never renamed.

docs/reference/results.md explains each one. A service's cause often refines one in Kafka's terms. Those in which it
commits or repeats input refine `committed-offset`. `acks` stands for `acks-0` and `acks-1`, `cluster` for
`unclean-election` and `disk-loss`, `offset-reset` for `no-offset`, `out-of-range` and `seek`, and `resend` for
`sent-twice` and `retry-in-new-epoch`.
"""

from __future__ import annotations

from typing import Literal

CauseCode = Literal[
    # In any result
    "read-uncommitted", "retry", "unknown",
    # What happened to a record in Kafka
    "aborted-transaction", "accepted", "acks-0", "acks-1", "committed-offset", "compaction", "delete-records",
    "delivery-limit", "disk-loss", "first-batch-overtaken", "injected-error", "interleaving", "late-end-txn",
    "legacy", "lock-expired", "marker-expired", "no-offset", "offset-deleted", "offset-expired",
    "offset-lost", "open-transaction", "operator-abort", "operator-reset", "out-of-range", "producer-expired",
    "producer-state-reloaded", "released", "retention", "retry-in-new-epoch", "seek", "sent-late",
    "sent-twice", "session-closed", "share-state-loaded", "topic-deleted", "truncation", "unclean-election",
    # What a service did with its input
    "abort-without-rewind", "acknowledged-early", "acks", "also-dead-lettered", "assumed-match", "check", "client-bug",
    "cluster", "commit-before-write", "commit-on-shutdown", "count-or-version", "crash-loop", "delivery-error",
    "dependency-error", "dependency-retry", "dropped-on-revoke", "duplicate-input", "id-location", "missing-fields",
    "no-state", "not-recovered", "not-resent", "offset-reset", "one-bootstrap-server", "partial-output", "reprocessed",
    "resend", "rows-disappeared", "skipped-on-commit-error", "skipped-on-redelivery", "state-lost", "unhandled-error",
    "consumer-closed", "held-for-input", "not-processed", "paused", "still-working", "stopped-polling",
    "commits-out-of-order", "group-changed", "unread-partition", "replication-factor",
    # What a service's recovery waited for
    "broker-session", "initial-delay", "member-timeout", "slow-shutdown", "slow-start",
    # Moves of a consumer, which are explained further before they are reported
    "lookup-failed", "refetch",
]  # fmt: skip

LOOK_FOR: dict[CauseCode, str] = {
    "acks": "the producer's configuration.",
    "delivery-error": "a send whose result is ignored, or whose error is only logged.",
    "not-resent": "records that wait only in memory, or that are marked as sent too early.",
    "acknowledged-early": "a handler that responds before its write has finished.",
    "commit-before-write": "output whose result is not awaited, or is ignored, before the input counts as done.",
    "commit-on-shutdown": "shutdown code that commits or closes the consumer while output is pending.",
    "skipped-on-redelivery": "code that marks an input as handled before its output is acknowledged.",
    "skipped-on-commit-error": "an error handler for commits that leaves the loop over fetched records.",
    "dropped-on-revoke": "a buffer that is cleared when partitions are revoked.",
    "abort-without-rewind": "an error handler that aborts the transaction and continues to poll.",
    "offset-reset": "the consumer's configuration, or a seek to the end.",
    "dependency-error": "what the handler does with an error of that dependency.",
    "rows-disappeared": "rows that are kept only in memory, or are deleted later.",
    "retry": "the producer's configuration.",
    "resend": "a loop that calls send() again after an error.",
    "reprocessed": "output that is stored apart from the record of the service's progress.",
    "dependency-retry": "a retry that repeats steps which had succeeded.",
    "read-uncommitted": "the consumer's configuration.",
    "commits-out-of-order": "workers or callbacks that each commit the offset of their own record.",
    "group-changed": "a group ID that contains a random value, a time or a process ID.",
    "state-lost": "state that is kept in memory, or saved after the commit.",
    "not-recovered": "a connection or session that is used again after it has failed.",
    "consumer-closed": "an error handler or a condition that leaves the poll loop.",
    "stopped-polling": "a poll loop that has ended, or that waits for something without a timeout.",
    "not-processed": "an error that is only logged, a batch that is dropped or never flushed, or a handler that hangs.",
    "held-for-input": "a batch whose size or deadline is checked only when a record arrives.",
    "replication-factor": "the code or the setting that creates the topic.",
    "paused": "a path from pause() that does not reach resume().",
    "seek": "the offset that is passed to seek(), and when that offset is stored.",
}
"""The code in an application that usually leads to a cause. Fencepost cannot see it, so this is only advice."""
