"""What the generated application did and saw, and what the brokers' files held. No trace event is used."""

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import NamedTuple


class Jump(NamedTuple):
    """A member's library, or an operator, set a position. `kind` is the code of its direct cause."""

    time_s: float
    partition: int
    offset: int
    kind: str
    earlier_events: frozenset


class Work(NamedTuple):
    """A member processed a record that it had read after a jump. `invoice` is its output in a transaction."""

    time_s: float
    record: tuple
    jump: Jump
    invoice: bytes | None


class Lock(NamedTuple):
    """A broker locked a record for a member. `state` identifies one load of the share partition."""

    time_s: float
    state: int
    is_last_attempt: bool
    until_s: float
    ends: set
    """The codes of what released it. A release that cannot be stored is undone, so there may be several."""


@dataclass
class Send:
    """One call of `send`. `session` numbers the producer objects, and `offset` is -1 with acks=0.

    In a transaction, `is_acknowledged` means that the commit has returned.
    """

    serial: int
    session: int
    acks: str
    partition: int
    value: bytes
    is_transactional: bool
    key: bytes | None = None
    time_s: float = 0.0
    is_idempotent: bool = False
    offset: int | None = None
    is_acknowledged: bool = False
    was_commit_called: bool = False


def key_of(partition, value):
    """Return the key of an order. Each partition has two of its own, and neighbors share one half of the time."""
    return b"%d-%d" % (partition, int(value.rpartition(b"-")[2]) * 7 // 5 % 2)


@dataclass
class ShareFacts:
    """What the members of the share group did, by record."""

    delivered: Counter = field(default_factory=Counter)
    processed: Counter = field(default_factory=Counter)
    accepted: Counter = field(default_factory=Counter)
    rejected: Counter = field(default_factory=Counter)
    """These two count decisions, which may not have reached a broker."""
    confirmed: set = field(default_factory=set)
    """The records whose acceptance or rejection a broker confirmed."""
    exhausted: set = field(default_factory=set)
    """The records that were released in their last attempt, as a broker confirmed."""
    reads_uncommitted: bool = False
    locks: defaultdict = field(default_factory=lambda: defaultdict(list))
    repeated_s: dict = field(default_factory=dict)
    """When a record was reported for the second time. This and `locks` are by partition and offset."""
    frontiers: dict = field(default_factory=dict)
    """The start offsets at the end."""


@dataclass
class Facts:
    """Records are keyed by (partition, offset, value), and the other mappings by partition."""

    sends: list[Send] = field(default_factory=list)
    delivered: Counter = field(default_factory=Counter)
    last_polled_s: dict = field(default_factory=dict)
    polls_s: defaultdict = field(default_factory=lambda: defaultdict(list))
    processed: Counter = field(default_factory=Counter)
    """In the order in which the records were first processed."""
    work: list[Work] = field(default_factory=list)
    undone: set = field(default_factory=set)
    """The records with an invoice that was not committed. That work is removed from `work` and `processed`."""
    jumps: list[Jump] = field(default_factory=list)
    latest_jumps: dict = field(default_factory=dict)
    """By member and partition."""
    began_s: float = 0.0
    """The time on the applications' clock from which a result counts."""
    reads_uncommitted: bool = False
    share: ShareFacts = field(default_factory=ShareFacts)
    prefetched: set = field(default_factory=set)
    """The partition and offset of a position that a consumer left by seeking forward. Its library may fetch it."""
    backlog: set = field(default_factory=set)
    """The records in the log before the group first subscribed."""
    rewound_to: dict = field(default_factory=dict)
    """The offsets to which an operator first rewound the group."""
    reset_over: defaultdict = field(default_factory=lambda: defaultdict(set))
    """The offsets that an operator took from the group, after a member had been sent back to them."""
    frontiers: dict = field(default_factory=dict)
    """Where the group would continue: its member's position at the end, or else its committed offset."""
    committed: dict = field(default_factory=dict)
    """The group's committed offsets after its members have ended, or None."""
    has_drained: bool = False
    log_starts: dict = field(default_factory=dict)
    stable_offsets: dict = field(default_factory=dict)
    """The end offsets that a read_committed consumer is given at the end."""
    logs: dict = field(default_factory=dict)
    """The entries of the final logs, by offset."""
    deleted: defaultdict = field(default_factory=lambda: defaultdict(dict))
    """The entries that retention or DeleteRecords removed, by offset."""
    deleted_by: defaultdict = field(default_factory=lambda: defaultdict(set))
    """The events that deleted each partition and offset."""
    happened: set = field(default_factory=set)
    """The names of the events, and `seek` and `reassignment` if a consumer did that."""
