"""The anomalies, named as in Jepsen's Kafka tests, and the findings that report them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.model import Send
from fencepost.analysis.logs.attempts import Repetition
from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.logs.timeline import Leadership
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import is_probe

Value = str | int
"""A record's value, which is unique within its key.

A number and its string are the same value, because a producer may log a counter and a consumer the text that it read.
"""

ANOMALIES: Mapping[str, str] = {
    "lost-write": "an acknowledged value was never read although later ones of its key were",
    "unseen": "an acknowledged value was in no poll by the end of the final read",
    "vanished": "a value that was read once is missing from the final read, which went past its offset",
    "inconsistent-offsets": "one offset of a key was seen with two values",
    "duplicate": "one value is stored at two offsets of its key",
    "moved": "one value was seen at two offsets of its key, and remains at one of them",
    "aborted-read": "a value whose send or transaction failed was read (G1a)",
    "precommitted-read": "a transaction read a value that it had itself sent",
    "int-poll-skip": "one poll skips values that another consumer received",
    "int-nonmonotonic-poll": "within one poll, the offsets of a key decrease",
    "poll-skip": "between two polls, a consumer skips values that another consumer received",
    "nonmonotonic-poll": "a poll starts before the end of the consumer's previous poll",
    "group-skip": "no member of a consumer group processed a value, though some processed later ones",
    "group-repeat": "members of a consumer group processed a value more than once",
    "int-send-skip": "values of others are stored between two sends of one transaction to a key",
    "int-nonmonotonic-send": "of two sends of one transaction to a key, the later has the lower offset",
    "nonmonotonic-send": "of two sends of one client to a key, the later has the lower offset",
    "g0": "transactions overwrite each other in a cycle (only write order)",
    "g1c-with-ww": "transactions read from and overwrite each other in a cycle",
    "g1c": "transactions read from each other in a cycle (no write order needed)",
}
"""Every anomaly and its definition."""

REORDERINGS = ("nonmonotonic-send", "int-nonmonotonic-send")

UNREADABLE = ("removed", "blocked")
"""The classifications of a missing record if the cluster's trace shows that it is not lost."""

SHARE_ANOMALIES = (
    "share-archived",
    "share-skip",
    "share-removed",
    "share-unprocessed",
    "share-repeat",
    "share-aborted-read",
)
"""The anomalies of share groups. Only the brokers' trace shows them, so a history has none."""


@dataclass(frozen=True, slots=True)
class Finding:
    """One occurrence of an anomaly, with its position, its time in microseconds, and the affected client.

    - `key`: the name of the partition, such as `orders-0`. This is Jepsen's term, and not a record's key.
    - `process`: the client whose guarantee was broken, such as the sender of a lost value or the consumer that skipped.
    - `subscribed`: a group protocol assigned the consumer's partitions.
    - `again_at`: the value's other offset or, after a skip, the offset at which the group resumed.
    - `acknowledged`: the value's sender received an acknowledgement.
    """

    anomaly: str
    message: str
    key: str
    offset: int
    value: Value
    process: str
    time_us: int
    subscribed: bool = False
    again_at: int = -1
    acknowledged: bool = False
    previous: int = -1
    """The offset of the record that the client sent, or received, before this one."""

    involves_lost_record: bool = False
    """Two sends seem out of order only by the offset of a record that the log lost."""

    incarnation: int | None = None
    """For a workload's value on traced brokers: which of the topics that had this name it concerns."""

    consumer_group: str = ""
    count: int = 1
    """The number of records, which is more than one for a batch that only the brokers report."""

    batch: LedgerBatch | None = field(default=None, compare=False)
    """The batch that held the record, if the finding comes from the ledger. A history knows only values."""

    appender: Leadership | None = field(default=None, compare=False)
    """The leader that appended the records that a group skipped or repeated. Several may have used an offset."""

    appended_us: int = 0
    """When a record that a group skipped was appended. Its batch may be older than the trace."""

    is_by_commit: bool = False
    """Whether `time_us` is that of the commit that passed a skipped record, which may precede the work on it."""

    owners: tuple[str, ...] = ()
    """Other names of `process`: its machine, and its program."""

    is_pending: bool = False
    """A client that is still running may still disprove it."""

    committed_only: bool = False
    """Whether a user's consumer fetched the record with isolation.level=read_committed."""

    repetition: Repetition | None = field(default=None, compare=False)
    """For a duplicate or a late record of a user's client: who sent it again, as the ledger decided."""

    send: Send | None = field(default=None, compare=False)
    """For a late record of a client with a history: the call that gives it its place in the order."""

    @property
    def partition(self) -> TopicPartition:
        """The partition that `key` names, such as `orders-0`. In a history file, `key` may be any other name too."""
        return TopicPartition.parse(self.key)


class Findings:
    """All findings and inconclusive reasons, by anomaly. None is dropped, because each needs its own explanation."""

    def __init__(self) -> None:
        self.kept: dict[str, list[Finding]] = {}
        self.counts: dict[str, int] = {}
        self.of_probes: list[Finding] = []
        """These are in neither `kept` nor `counts`."""
        self.inconclusive: dict[str, list[InconclusiveReason]] = {}

    def add(self, finding: Finding) -> None:
        assert finding.anomaly in ANOMALIES or finding.anomaly in (*UNREADABLE, *SHARE_ANOMALIES), finding.anomaly
        self.counts[finding.anomaly] = self.counts.get(finding.anomaly, 0) + finding.count
        self.kept.setdefault(finding.anomaly, []).append(finding)

    def add_unless_probe(self, finding: Finding) -> None:
        """Add a finding about a built-in producer's record. One about a probe is kept apart, and is not counted."""
        if is_probe(finding.value):
            self.of_probes.append(finding)
        else:
            self.add(finding)

    def add_inconclusive(self, anomaly: str, inconclusive: InconclusiveReason) -> None:
        """Record why an anomaly cannot be ruled out. The first reason for each topic, client and group is enough."""
        reasons = self.inconclusive.setdefault(anomaly, [])
        has_same_scope = any(replace(earlier, reason=inconclusive.reason) == inconclusive for earlier in reasons)
        if not has_same_scope:
            reasons.append(inconclusive)

    def all(self) -> list[Finding]:
        """Return every finding, grouped by anomaly."""
        return [finding for findings in self.kept.values() for finding in findings]
