"""Trace events that explain outages: what a built-in workload expects and waits for, and what operator steps change."""

from __future__ import annotations

from fencepost.base.trace.event import TraceEvent

METADATA, TRANSACTIONS, COMMIT = "metadata", "transactions", "commit"
CONNECT, HANDSHAKE, REQUEST = "connect", "handshake", "request"


class WorkloadStarted(TraceEvent, frozen=True):
    """A workload's process began, or got new settings. It `reads` one `partition` of a topic, or all if that is -1.

    The delays are those that its own settings cause: linger.ms for a send, and its work and fetch.max.wait.ms for a
    read. `transaction_us` is how long it keeps a transaction open. A producer is to send `rate` records per second,
    and `count` in all. Each is 0 if it states none.
    """

    writes: str = ""
    reads: str = ""
    partition: int = -1
    group: str = ""
    is_share_group: bool = False
    transactional_id: str = ""
    send_delay_us: int = 0
    read_delay_us: int = 0
    transaction_us: int = 0
    rate: float = 0.0
    count: int = 0
    work_us: int = 0
    """How long it takes to process one record."""
    configs: tuple[str, ...] = ()
    """The configs that can decide how long it waits, each as `name=value`. aiokafka's lack the defaults."""
    config_names: tuple[str, ...] = ()
    """For each of those that Java calls otherwise, `Java's name=its own`."""

    @property
    def read_topics(self) -> list[str]:
        """The topics in `reads`, which separates them with commas."""
        return self.reads.split(",") if self.reads else []

    @property
    def awaits_copies(self) -> bool:
        """Whether it commits its input only when the copies are acknowledged, and otherwise copies it again."""
        return bool(self.reads and self.writes) and (bool(self.transactional_id) or "commit=after" in self.configs)


class WorkloadEnded(TraceEvent, frozen=True):
    """A workload's process ended. `problem` is empty if it was working."""

    problem: str = ""


class WorkloadLost(TraceEvent, frozen=True):
    """A step is about to kill a workload together with its machine, so nothing waits for its unanswered records."""


class WorkloadBlocked(TraceEvent, frozen=True):
    """A call has not returned for `waited_us`. It waits for METADATA, to initialize TRANSACTIONS, or to COMMIT offsets.

    A producer's wait belongs to its next record.
    """

    what: str
    waited_us: int


class TransactionWritten(TraceEvent, frozen=True):
    """A workload has sent the last record of its transaction, and waits from now until the transaction ends."""


class WorkloadFailed(TraceEvent, frozen=True):
    """A workload could not continue. `problem` is a predicate, such as `cannot read orders: TimeoutException`."""

    problem: str


class BatchRevoked(TraceEvent, frozen=True):
    """A member gave up a partition while it was working on the offsets from `first` to `last`."""

    topic: str
    partition: int
    first: int
    last: int


class WorkloadBackedOff(TraceEvent, frozen=True):
    """A workload restarts after a crash. It has waited for `waited_us`, because of its `restart-backoff`."""

    waited_us: int
    restart_backoff_us: int


class ConnectionFailed(TraceEvent, frozen=True):
    """A workload could not connect to a broker, or lost its connection. A bootstrap address has a negative `broker`.

    After a timeout, `limit` is the config that expired, as `name=value`, and `waited_us` is how long its timer had run.
    """

    broker: int
    reason: str
    timed_out: str = ""
    """The API of the request that got no response, or CONNECT. It is empty if the failure was no timeout."""
    phase: str = ""
    """CONNECT until the socket is open, HANDSHAKE until the versions and the login are settled, and then REQUEST."""
    limit: str = ""
    waited_us: int = 0
    is_to_coordinator: bool = False
    """Whether it is a consumer's separate connection to its group's coordinator."""


class ConnectionReset(TraceEvent, frozen=True):
    """A workload received a TCP reset on an established connection, as when the broker's process has died."""

    broker: int


class OperationRequested(TraceEvent, frozen=True):
    """The arguments of an operator step. `subjects` are the topics, partitions, nodes, groups and users among them."""

    step: str
    arguments: str
    subjects: tuple[str, ...]
