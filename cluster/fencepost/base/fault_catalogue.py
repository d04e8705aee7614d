"""The catalogue of faults and operator steps: their names, options, effects and backends.

The scenario language, `fencepost break`, the Python methods, the documentation and trace analysis are derived from it.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Literal

from fencepost.base.units import US_PER_SECOND

Takes = Literal["nodes", "link", "sides", "operation"]
"""What follows the verb: a selector of nodes, a link (`SOURCE -> TARGET`), the sides of a partition, or a mapping."""

ProcessEnd = Literal["no", "gracefully", "abruptly"]

TARGETS = ("sim", "local", "docker", "kafka")
"""The kinds of clusters that support faults: the simulation, processes of this machine, containers, Apache Kafka."""

GRACE_PERIOD_US = 30 * US_PER_SECOND  # Kubernetes' default between SIGTERM and SIGKILL

OptionKind = Literal[
    "duration",
    "offset",
    "share",
    "drift",
    "bandwidth",
    "count",
    "words",
    "word",
    "partitions",
    "direction",
    "spread",
    "ending",
    "damage",
    "size",
    "version",
    "flag",
]


DAMAGES = ("cut", "zeros", "wrong-byte", "empty", "missing")
"""Kinds of file corruption: a truncated tail, a zeroed tail, one wrong byte, an empty file, a missing file."""

DISK_OPERATIONS = ("read", "write", "sync")

CHOICES: Mapping[str, tuple[str, ...]] = {
    "direction": ("forward", "backward", "both"),
    "spread": ("uniform", "exponential"),
    "ending": ("reset", "silent"),
    "damage": DAMAGES,
}
"""The values of the option kinds that are enumerations."""


@dataclass(frozen=True, slots=True)
class Option:
    """One option of a fault. Its default is in scenario syntax, and is empty if there is none."""

    name: str
    kind: OptionKind
    text: str
    default: str = ""


@dataclass(frozen=True, slots=True)
class FaultKind:
    """One kind of fault. `undo` describes how it is healed, and is empty if there is nothing to undo.

    `limits` describes what it cannot reproduce faithfully, and `lacking` why a backend does not support it.
    """

    verb: str
    group: str
    takes: Takes
    text: str
    undo: str
    options: tuple[str, ...] = ()
    needs: tuple[str, ...] = ()
    """Options without which the fault would do nothing: one of them must be given."""

    example: str = ""
    limits: str = ""
    lacking: Mapping[str, str] = field(default_factory=dict)
    ends_process: ProcessEnd = field(kw_only=True)
    """Whether and how the fault ends its target's process, even if it starts a new one at once."""

    loses_responses: bool = field(kw_only=True)
    """A node can execute a client's request and keep running, while the response does not reach the client."""

    signals_clients: bool = False
    """A process fault that also applies to the process of a client."""

    takes_down: bool = False
    """The node has no process afterwards, until it is started."""

    spares_processes: bool = False
    """The nodes keep running, so the trace shows when the fault starts but not its effect on a record."""

    damages_disk: bool = False
    """A disk loses or changes what it had stored, synced or not."""

    loses_unsynced: bool = False
    """A node loses its unsynced data. A power-off needs no flag, because it has its own trace event."""

    default_destination: str = ""
    """The other end of a link that is written without an arrow. If this is empty, the arrow is required."""

    on: tuple[str, ...] = field(init=False)
    """The backends that support the fault."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "on", tuple(target for target in TARGETS if target not in self.lacking))
        assert self.ends_process != "no" or not self.takes_down, f"{self.verb} must state how it ends the process"

    def why_lacking(self, backend: str, options: Collection[str]) -> str:
        """Return why a backend cannot inject the fault with these options, or an empty string."""
        if "nth" in options and backend != "sim":
            return "only the simulator can stop a single message, so leave out nth"
        if "reused-by" in options and backend != "sim":
            return "only the simulator can give one node's address to another, so leave out reused-by"
        return self.lacking.get(backend, "")

    @property
    def is_lasting(self) -> bool:
        """Whether the fault lasts until it is healed, so that `for:` applies."""
        return bool(self.undo)

    @property
    def interrupts_process(self) -> bool:
        """Whether the fault ends or freezes its target's process."""
        return self.ends_process != "no" or self.verb == "pause"

    @property
    def counts_hits(self) -> bool:
        """Whether the fault affects single messages, requests or disk operations, which are counted."""
        if self.group == "disk":
            return self.spares_processes
        return self.group in ("network", "requests") and self.verb not in ("disconnect", "expire-certificate")

    @property
    def takes_clients(self) -> bool:
        """Whether the fault's selectors may name clients."""
        return self.signals_clients or (self.group == "network" and self.verb != "disconnect")


OPTIONS: Mapping[str, Option] = {
    option.name: option
    for option in (
        Option("apis", "words", "only these kinds of request, from clients (Produce) or nodes (Fetch, RequestVote)"),
        Option("latency", "duration", "delay added to each message or disk operation"),
        Option("jitter", "duration", "random extra delay: its maximum, or its mean if exponential"),
        Option("distribution", "spread", "distribution of the jitter: uniform or exponential", "uniform"),
        Option("rate", "share", "fraction of messages, requests or disk operations to affect, such as 20%"),
        Option("direction", "direction", "forward, backward or both; a network partition defaults to both", "forward"),
        Option("ending", "ending", "what healing does to the connections: reset them, or leave them silent", "reset"),
        Option("idle", "duration", "silence each client connection only once it has carried no data for this long"),
        Option("bandwidth", "bandwidth", "bytes per second, such as 64KB/s"),
        Option("request-time", "duration", "time for which each request occupies a request handler"),
        Option("handler-rate", "bandwidth", "bytes of requests that one handler processes per second, such as 1MB/s"),
        Option("count", "count", "number of client requests to affect, over all brokers; for bit-rot, bits to flip"),
        Option("nth", "count", "only one message: 1 is the first that is sent during the fault; in the simulator only"),
        Option(
            "error",
            "word",
            "name of a Kafka error, such as NOT_LEADER_OR_FOLLOWER; with ALL_RETRIABLE, each broker "
            "returns once every retriable error that Kafka could return to the request; "
            "RETRIABLE omits those that can fail a correct application",
        ),
        Option("clients", "words", "only requests from these clients"),
        Option("topics", "words", "fail only the part of a request that concerns these topics, and serve the rest"),
        Option("partitions", "partitions", "fail only these partitions, such as orders-0; with topics, also numbers"),
        Option("operations", "words", "disk operations to affect: read, write or sync"),
        Option("files", "words", "file patterns in the data directory, such as orders-0/*.log"),
        Option("directory", "word", "only this log directory, one of the paths in log.dirs"),
        Option("capacity", "size", "let the partition logs grow to this size first, such as 10MB"),
        Option("way", "damage", f"kind of damage: {', '.join(DAMAGES[:-1])} or {DAMAGES[-1]}; random if omitted"),
        Option("bump", "offset", "jump of the wall clock, such as 5m or -30s"),
        Option("drift", "drift", "how much faster the clock runs, such as 10% or -50%"),
        Option("strobe", "offset", "jump of the wall clock that is applied and reverted repeatedly"),
        Option("period", "duration", "with strobe: time between two jumps", "200ms"),
        Option("up", "duration", "time between a start and the next shutdown", "5s"),
        Option("down", "duration", "time that a process stays down", "1s"),
        Option("reused-by", "word", "the node that gets the old address, such as b2; in the simulator only"),
        Option("grace", "duration", "kill a node or built-in client that has not shut down after this time"),
        Option(
            "rejoin", "duration", "wait up to this long for each broker to be back in sync, or else stop restarting"
        ),
        Option("drain", "flag", "first move the broker's replicas, including internal ones, to the other brokers"),
        Option("version", "version", "start a broker or controller as this Kafka release, such as 4.4"),
    )
}

_UNSYNCED = {"kafka": "Apache Kafka does not report what it has synced"}
_DISK = {"kafka": "Apache Kafka writes directly to this machine's disk"}
_STREAMS = {"kafka": "Apache Kafka uses only TCP streams, which neither duplicate nor reorder"}

_CAPACITY = ("request-time", "handler-rate", "bandwidth")

_STARTS = "starts the process"
_RETRANSMITS = "retransmits what was blocked"
_ENDS = "ends the effect"
_NOT_ON_STREAMS = "only between nodes, and not for followers' fetches or the metadata that brokers receive"
_NEEDS_USERS = "needs security: sasl or both"
_NEEDS_DYNAMIC_QUORUM = "needs a cluster that was created with `voters`"

_on_any_process = partial(FaultKind, signals_clients=True)
_operator_step = partial(FaultKind, ends_process="no", loses_responses=False)

CATALOGUE: tuple[FaultKind, ...] = (
    # --- processes ---
    _on_any_process(
        "kill", "process", "nodes", "kill a node or client, as kill -9 does; unsynced writes survive in the page cache",
        _STARTS, example="kill: leader(orders-0)", takes_down=True, ends_process="abruptly", loses_responses=False,
    ),
    _on_any_process(
        "stop", "process", "nodes", "shut a node or client down gracefully",
        _STARTS, ("grace",), example="stop: b1", takes_down=True, ends_process="gracefully", loses_responses=False,
    ),
    _on_any_process(
        "start", "process", "nodes", "start a node or client that is down", "", ("version",),
        example="start: $victim", ends_process="no", loses_responses=False,
    ),
    _on_any_process(
        "restart", "process", "nodes", "shut down gracefully, then start", "", ("grace", "version"),
        example="restart: one(brokers)", ends_process="gracefully", loses_responses=False,
    ),
    _on_any_process(
        "pause", "process", "nodes", "freeze a node or client, as a long GC pause does; connections stay open",
        "resumes the process", example="pause: active-controller", ends_process="no", loses_responses=False,
    ),
    _on_any_process(
        "resume", "process", "nodes", "resume a paused node or client", "", example="resume: $victim",
        ends_process="no", loses_responses=False,
    ),
    _on_any_process(
        "crash-loop", "process", "nodes", "kill and start a node or client repeatedly",
        _STARTS, ("up", "down"), example="{crash-loop: b1, up: 3s, down: 1s}",
        ends_process="abruptly", loses_responses=False,
    ),
    _on_any_process(
        "rolling-restart", "process", "nodes", "restart nodes or clients gracefully, one at a time",
        "skips the remaining ones", ("up", "down", "grace", "version", "rejoin"),
        example="{rolling-restart: brokers, up: 10s}",
        ends_process="gracefully", loses_responses=False,
    ),
    FaultKind(
        "readdress", "process", "nodes", "kill a broker, which returns at a new address, as a rescheduled pod does",
        "starts the process; the address stays", ("reused-by",), example="readdress: b1", takes_down=True,
        limits="only its port for clients changes; a scenario's `stable-bootstrap` lets clients start at the old one",
        lacking=dict.fromkeys(("docker", "kafka"), "its brokers have fixed ports: use kill"),
        ends_process="abruptly", loses_responses=False,
    ),
    # --- power and disks ---
    FaultKind(
        "power-off", "disk", "nodes", "cut a node's power, so that it loses unsynced writes",
        _STARTS, example="power-off: leader(orders-0)",
        limits="on real processes, a node that is already down loses nothing",
        takes_down=True, lacking=_UNSYNCED, ends_process="abruptly", loses_responses=False,
    ),
    FaultKind(
        "torn-write", "disk", "nodes", "kill a node during a write, so that each log ends with a partial batch",
        _STARTS, example="torn-write: leader(orders-0)", limits="only unsynced data can be torn",
        takes_down=True, loses_unsynced=True, lacking=_UNSYNCED, ends_process="abruptly", loses_responses=False,
    ),
    FaultKind(
        "wipe", "disk", "nodes", "kill a node and erase its disk; it keeps its node ID",
        _STARTS, ("directory",), example="wipe: one(followers(orders-0))", takes_down=True, damages_disk=True,
        ends_process="abruptly", loses_responses=False,
    ),
    FaultKind(
        "damage", "disk", "nodes", "kill a node and corrupt one of its files at a random position",
        "starts the process; the damage stays", ("files", "way", "directory"),
        example="{damage: one(followers(orders-0)), way: zeros}",
        limits="the files that a controller needs to start are spared unless `files` names them",
        takes_down=True, damages_disk=True,
        lacking={"kafka": "Fencepost has no model of how Apache Kafka handles corrupt files"},
        ends_process="abruptly", loses_responses=False,
    ),
    FaultKind(
        "bit-rot", "disk", "nodes", "flip bits in stored files", "restores the bytes that still exist",
        ("files", "count", "directory"), example='{bit-rot: b2, files: ["orders-0/*.log"], count: 1}',
        damages_disk=True, ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "disk-misread", "disk", "nodes", "flip one bit in the result of a read; the file stays intact", _ENDS,
        ("files", "rate", "directory"), example='{disk-misread: b2, files: ["orders-0/*.log"], rate: 50%}',
        limits="a batch's checksum does not cover its offset, length and leader epoch, so errors there go unnoticed",
        spares_processes=True, damages_disk=True, lacking=_DISK, ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "disk-error", "disk", "nodes", "fail reads, writes or syncs with EIO", _ENDS,
        ("operations", "files", "rate", "directory"), example="{disk-error: b2, operations: [write]}",
        spares_processes=True, lacking=_DISK, ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "disk-full", "disk", "nodes", "fail writes with ENOSPC, at once or when a capacity is reached", _ENDS,
        ("capacity", "directory"), example="disk-full: b2", spares_processes=True, lacking=_DISK,
        ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "disk-slow", "disk", "nodes", "add latency to disk reads, writes or syncs", _ENDS,
        ("latency", "jitter", "operations", "files", "directory"), ("latency", "jitter"),
        example="{disk-slow: b2, operations: [read, write], latency: 300ms}",
        limits="without `operations`, only syncs are slow",
        spares_processes=True, lacking=_DISK, ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "disk-lie", "disk", "nodes", "acknowledge syncs without performing them, which a power loss then reveals",
        "later syncs work again", ("files", "directory"), example="disk-lie: brokers",
        limits="small files that are replaced whole, such as a controller's vote, still survive",
        spares_processes=True, damages_disk=True, lacking=_DISK, ends_process="no", loses_responses=False,
    ),
    # --- clocks ---
    FaultKind(
        "clock", "clock", "nodes", "make a node's clock jump, drift, or jump back and forth",
        "resets the wall clock; the monotonic clock continues",
        ("bump", "drift", "strobe", "period"), ("bump", "drift", "strobe"), "{clock: leader(orders-0), bump: 10m}",
        limits="clients keep the right time; as on Linux, a jump does not move the monotonic clock of timers",
        spares_processes=True, lacking={"kafka": "Apache Kafka reads this machine's clock directly"},
        ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "expire-timer", "clock", "nodes", "expire a controller's election timer, so that it requests pre-votes", "",
        example="expire-timer: one(controllers - active-controller)",
        limits="a leader has no such timer, and voters that still get its heartbeats ignore the request",
        spares_processes=True, lacking={"kafka": "Apache Kafka reads this machine's clock directly"},
        ends_process="no", loses_responses=False,
    ),
    # --- links ---
    FaultKind(
        "partition", "network", "sides", "split the network into sides; a member of two sides reaches both",
        _RETRANSMITS, ("direction",), example="partition: {one: [leader(orders-0), p1], other: [rest]}",
        limits="with direction: forward, only traffic from earlier sides to later ones is blocked",
        spares_processes=True, ends_process="no", loses_responses=True,
    ),
    FaultKind(
        "ring", "network", "nodes", "let each of these nodes reach only its two neighbors among them",
        _RETRANSMITS, example="ring: brokers", limits="needs at least four nodes", spares_processes=True,
        ends_process="no", loses_responses=True,
    ),
    FaultKind(
        "isolate", "network", "nodes", "cut a node or client off from every other node and client",
        _RETRANSMITS, example="isolate: followers(orders-0)", spares_processes=True,
        ends_process="no", loses_responses=True,
    ),
    FaultKind(
        "disconnect", "network", "nodes", "detach a container from its network: connections and DNS lookups fail",
        "attaches it again", example="disconnect: leader(orders-0)",
        limits="isolate, by contrast, keeps connections and the data in flight", spares_processes=True,
        lacking=dict.fromkeys(("sim", "local", "kafka"), "only containers have a network to detach from: use isolate"),
        ends_process="no", loses_responses=True,
    ),
    FaultKind(
        "slow", "network", "link", "add latency to a link, or to all that one node sends", _ENDS,
        ("apis", "latency", "jitter", "distribution", "direction", "count"), ("latency", "jitter"),
        "{slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 300ms}",
        "later messages on the same connection wait behind a delayed one", spares_processes=True,
        ends_process="no", loses_responses=False, default_destination="nodes,clients",
    ),
    FaultKind(
        "drop", "network", "link", "drop packets on a link, by default all", _ENDS,
        ("apis", "rate", "direction", "nth"), (), "{drop: p1 -> brokers, rate: 20%}",
        "TCP retransmits, so each loss is a delay of 200 ms or more, and 100% blocks the link", spares_processes=True,
        ends_process="no", loses_responses=True,
    ),
    FaultKind(
        "hold", "network", "link", "hold messages back until the fault is healed", "delivers them at once",
        ("apis", "direction", "count", "nth"), (), "{hold: leader(orders-0) -> followers(orders-0), apis: [Fetch]}",
        "with `count`, later requests pass, so a retry can overtake the original", spares_processes=True,
        ends_process="no", loses_responses=True,
    ),
    FaultKind(
        "blackhole", "network", "link", "silently drop all traffic on open connections; new ones work",
        "resets those connections", ("ending", "idle"), example="blackhole: p1 -> brokers",
        limits="`idle` also covers new connections, and TCP keepalives do not count as data", spares_processes=True,
        ends_process="no", loses_responses=True,
    ),
    FaultKind(
        "throttle", "network", "link", "limit the bandwidth of a link", _ENDS, ("apis", "bandwidth", "direction"),
        ("bandwidth",), "{throttle: leader(orders-0) -> followers(orders-0), bandwidth: 64KB/s}",
        "`apis` works only between nodes", spares_processes=True, ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "duplicate", "network", "link", "deliver messages twice", _ENDS, ("apis", "rate", "direction"),
        ("rate",), "{duplicate: controllers -> controllers, rate: 30%}", _NOT_ON_STREAMS,
        spares_processes=True, lacking=_STREAMS, ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "reorder", "network", "link", "let later messages overtake earlier ones", _ENDS,
        ("apis", "rate", "direction"), ("rate",), "{reorder: controllers -> controllers, rate: 30%}", _NOT_ON_STREAMS,
        spares_processes=True, lacking=_STREAMS, ends_process="no", loses_responses=False,
    ),
    # --- client requests ---
    FaultKind(
        "fail", "requests", "nodes", "respond to client requests with an error instead of executing them",
        _ENDS, ("apis", "error", "clients", "rate", "count", "topics", "partitions"), ("error",),
        "{fail: leader(orders-0), apis: [Produce], error: NOT_LEADER_OR_FOLLOWER, count: 10}",
        "a single partition can fail in Produce, Fetch, ListOffsets, OffsetCommit, TxnOffsetCommit, DeleteRecords and "
        "OffsetForLeaderEpoch, and a single topic also in Metadata, CreateTopics, DeleteTopics and CreatePartitions",
        spares_processes=True, ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "lose-reply", "requests", "nodes", "execute client requests, then close the connection without responding",
        _ENDS, ("apis", "clients", "rate", "count"), (), "{lose-reply: leader(orders-0), apis: [Produce], rate: 10%}",
        "to lose a response between nodes, use hold or drop", spares_processes=True,
        ends_process="no", loses_responses=True,
    ),
    FaultKind(
        "limit", "requests", "nodes", "change a broker's capacity: the cost of a request, or its network bandwidth",
        "restores the earlier capacity", _CAPACITY, _CAPACITY, "{limit: b1, request-time: 50ms}",
        "values that are left out stay as they are", spares_processes=True,
        lacking={"kafka": "Apache Kafka has the capacity of this machine"}, ends_process="no", loses_responses=False,
    ),
    FaultKind(
        "expire-certificate", "requests", "nodes",
        "expire a node's TLS certificate: open connections keep working, new ones fail",
        "restores the certificate", example="expire-certificate: b1",
        limits="needs TLS, such as security: both; outside the simulator, only clients are affected",
        spares_processes=True, lacking={"kafka": "Apache Kafka is started without certificates"},
        ends_process="no", loses_responses=False,
    ),
    # --- operator steps ---
    _operator_step(
        "elect", "operation", "operation", "run a preferred or unclean leader election for a partition", "",
        example="elect: {preferred: orders-0}",
    ),
    _operator_step(
        "reassign", "operation", "operation", "move a partition's replicas to other brokers", "",
        example="reassign: {partition: orders-0, to: [b2, b3, b1]}",
    ),
    _operator_step(
        "move-replica", "operation", "operation", "move a replica to another log directory of its broker", "",
        example="move-replica: {partition: orders-0, broker: b1, to: /disk2}", limits="needs several paths in log.dirs",
    ),
    _operator_step(
        "config", "operation", "operation", "change the config of a topic, a broker or a group", "",
        example="config: {topic: orders, set: {min.insync.replicas: 2}}",
    ),
    _operator_step(
        "create-topic", "operation", "operation", "create a topic", "",
        example="create-topic: {topic: invoices, partitions: 3, replication-factor: 3}",
    ),
    _operator_step(
        "delete-topic", "operation", "operation", "delete a topic", "", example="delete-topic: {topic: orders}",
    ),
    _operator_step(
        "add-partitions", "operation", "operation", "increase the number of partitions of a topic", "",
        example="add-partitions: {topic: orders, total: 6}",
    ),
    _operator_step(
        "delete-records", "operation", "operation", "delete a partition's records below an offset", "",
        example="delete-records: {partition: orders-0, before: 100}",
    ),
    _operator_step(
        "reset-offsets", "operation", "operation", "set the committed offsets of a consumer group", "",
        example="reset-offsets: {group: billing, topic: orders, to: earliest}",
        limits="as in Kafka, the group must have no members: stop its consumers first",
    ),
    _operator_step(
        "abort-transaction", "operation", "operation",
        "abort the oldest open transaction in a partition, as kafka-transactions abort does", "",
        example="abort-transaction: {partition: orders-0}",
    ),
    _operator_step(
        "add-controller", "operation", "operation", "make an observer a voter, once it has caught up", "",
        example="add-controller: {controller: c4}", limits=_NEEDS_DYNAMIC_QUORUM,
    ),
    _operator_step(
        "remove-controller", "operation", "operation", "make a voter an observer; its process keeps running", "",
        example="remove-controller: {controller: c1}", limits=_NEEDS_DYNAMIC_QUORUM,
    ),
    _operator_step(
        "revoke", "operation", "operation", "deny one user an operation on a topic or group", "",
        example="revoke: {user: p1, operation: write, topic: orders}", limits=_NEEDS_USERS,
    ),
    _operator_step(
        "grant", "operation", "operation", "allow one user an operation on a topic or group", "",
        example="grant: {user: p1, operation: write, topic: orders}", limits=_NEEDS_USERS,
    ),
    _operator_step(
        "password", "operation", "operation", "change a user's password without updating its client", "",
        example="password: {user: p1}", limits=_NEEDS_USERS,
    ),
    _operator_step(
        "quota", "operation", "operation", "limit the bytes per second that a client may write or read", "",
        example="quota: {client: p1, producer-byte-rate: 64KB/s}",
        limits="brokers delay the client and return no error; they average over quota.window.num seconds",
    ),
    _operator_step(
        "feature", "operation", "operation", "upgrade or downgrade a feature's level, as kafka-features does", "",
        example="feature: {upgrade: transaction.version, to: 2}",
        limits="every registered broker must support the level",
    ),
    _operator_step(
        "skip-time", "operation", "operation",
        "move every wall clock forward, and run the expiry checks that would have been due", "",
        example="skip-time: 8d", limits="clients and replication do no work in that time, and no session times out",
        lacking=dict.fromkeys(("local", "docker", "kafka"), "only the simulator controls every clock"),
    ),
    _operator_step("add-broker", "operation", "nodes", "add a new broker to the cluster", "", example="add-broker: b4"),
    FaultKind(
        "remove-broker", "operation", "nodes", "shut a broker down gracefully and permanently", "", ("drain",),
        example="remove-broker: b3", limits="without drain, its partitions stay under-replicated",
        takes_down=True, ends_process="gracefully", loses_responses=False,
    ),
    _operator_step(
        "produce", "operation", "operation", "send records from a temporary producer", "",
        example="produce: {topic: orders, count: 10, acks: all}",
    ),
)  # fmt: skip

BY_VERB: Mapping[str, FaultKind] = {kind.verb: kind for kind in CATALOGUE}

_NO_FAULT = _operator_step("", "operation", "operation", "", "")


def kind_of(action: str) -> FaultKind:
    """Return the kind of a traced step. Actions outside the catalogue, such as `heal` and `note`, have no effect."""
    return BY_VERB.get(action, _NO_FAULT)
