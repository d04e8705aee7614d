"""Link rules, and how several of them combine. The live and the simulated network both apply them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from math import log
from typing import Any, Literal

from fencepost.base.fault_hits import HitCounter, is_match
from fencepost.base.ports import Rng

Effect = Literal["always", "drop", "duplicate", "reorder"]

RAFT_STREAM = "Deliver"

RAFT_PROBE = "Probe"
"""The request that tests the connection of Raft's stream. A rule that names the stream applies to it too."""

VANISHED_PEER_S = 45.0
"""The time within which a server releases the streams of a peer that has stopped responding to its pings."""

IDLE_CONNECTION_MS = 600_000
"""How long a real server keeps a connection without calls: the default of Kafka's `connections.max.idle.ms`."""

_RAFT_MESSAGE_OF_FIELD = {
    "request_vote": "RequestVote",
    "request_vote_reply": "RequestVoteReply",
    "append_entries": "AppendEntries",
    "append_entries_reply": "AppendEntriesReply",
    "install_snapshot": "InstallSnapshot",
    "timeout_now": "TimeoutNow",
}

RAFT_MESSAGES = tuple(_RAFT_MESSAGE_OF_FIELD.values())
"""The kinds of message on Raft's stream. A rule that names one takes it out of the stream, so the others pass it."""

MESSAGE_APIS = (RAFT_STREAM, *RAFT_MESSAGES)
"""Raft's messages are independent like datagrams, and may be duplicated or reordered."""

RPC_OF_API = {
    "BrokerRegistration": "RegisterBroker",
    "WriteTxnMarkers": "WriteMarkers",
    "AddPartitionsToTxn": "AddPartitions",
}
"""Kafka's APIs that have another name between Fencepost's nodes. A fault on such a link accepts either."""


@dataclass(frozen=True, slots=True)
class LinkRule:
    """A fault on one direction of one link. `source` and `target` are node names (`b1`) or client IDs (`p1`).

    `apis` names RPC methods (`Fetch`, `Deliver`, `BrokerHeartbeat`, ...); empty means all traffic. A cut link buffers
    messages, as TCP does, and delivers them soon after the heal unless the connection was closed first. A `held` link
    delivers them immediately after the heal.

    `drop_rate` is the probability of a loss, which on a stream is a retransmission delay. A rate of 1 is a cut.
    One of `RAFT_MESSAGES` that `apis` names is discarded instead, and never arrives.
    `duplicate_rate` and `reorder_rate` apply to unary requests and to `MESSAGE_APIS`, because a byte stream can show
    neither. `bandwidth` is in bytes per second, 0 for no limit.

    Either end may be ANY_CLIENT, which covers every name except those in `exempt`. Hits are counted under `fault`.
    `blackholes` silences the connections that are open when the rule arrives. Its removal resets them, unless it has
    `stays_silent`. With `idle_us`, it silences old and new client connections, each once it has been idle that long.
    With `waits_for_disk`, a message is sent only after the sender's slow disk has finished.
    """

    source: str
    target: str
    cut: bool = False
    latency_ms: float = 0.0
    jitter_ms: float = 0.0
    drop_rate: float = 0.0
    apis: tuple[str, ...] = ()
    distribution: str = "uniform"
    duplicate_rate: float = 0.0
    reorder_rate: float = 0.0
    bandwidth: float = 0.0
    held: bool = False
    fault: str = ""
    exempt: tuple[str, ...] = ()
    blackholes: bool = False
    stays_silent: bool = False
    waits_for_disk: bool = False
    idle_us: int = 0

    @property
    def silences_at_once(self) -> bool:
        """Whether the rule silences the open connections when it arrives."""
        return self.blackholes and not self.idle_us

    @property
    def effect(self) -> Effect:
        """Which random draw decides whether the rule hits a message, or `always`."""
        if 0 < self.drop_rate < 1:
            return "drop"
        return "duplicate" if self.duplicate_rate else "reorder" if self.reorder_rate else "always"

    def covers(self, source: str, target: str) -> bool:
        """Whether this rule applies to a link."""
        return is_match(self.source, source, self.exempt) and is_match(self.target, target, self.exempt)

    def matches(self, source: str, target: str, api: str | None) -> bool:
        """Whether this rule applies to a message; `api` is None for bytes of a Kafka connection."""
        if self.blackholes or not self.covers(source, target):
            return False
        if not self.apis:
            return True
        if api in RAFT_MESSAGES:
            return RAFT_STREAM in self.apis or (api in self.apis and not self.drop_rate)  # see `discarding_rule`
        return api in self.apis or (api == RAFT_PROBE and RAFT_STREAM in self.apis)


@dataclass(frozen=True, slots=True)
class SingleMessageRule(LinkRule):
    """Stops only the `nth` message on the links of its fault, in the simulator. Unless `held`, that one is dropped."""

    nth: int = 1

    def matches(self, source: str, target: str, api: str | None) -> bool:
        """Return False: the rule is no part of a link's verdict."""
        return False

    def counts(self, source: str, target: str, api: str | None) -> bool:
        """Whether a message counts towards `nth`."""
        return LinkRule.matches(self, source, target, api)


@dataclass(frozen=True, slots=True)
class LinkVerdict:
    """The combined effect of all matching rules on one message."""

    cut: bool = False
    latency_ms: float = 0.0
    jitter_ms: float = 0.0
    drop_rate: float = 0.0
    tail_ms: float = 0.0
    """The mean of an exponential delay."""

    duplicate_rate: float = 0.0
    reorder_rate: float = 0.0
    bandwidth: float = 0.0
    held: bool = False
    waits_for_disk: bool = False
    rules: tuple[LinkRule, ...] = field(default=(), compare=False)

    def count(self, hits: HitCounter, source: str, target: str, effect: Effect = "always") -> None:
        """Count a message as a hit of the faults that have this effect."""
        for fault in dict.fromkeys(rule.fault for rule in self.rules if rule.effect == effect):
            hits.add(fault, (source, target))

    @property
    def stops(self) -> bool:
        """Whether the link is blocked."""
        return self.cut or self.held

    def delay_ms(self, rng: Rng) -> float:
        """Draw a message's added latency, excluding retransmissions and bandwidth limits."""
        delay_ms = self.latency_ms + rng.random() * self.jitter_ms
        if self.tail_ms:
            delay_ms += exponential(self.tail_ms, rng)
        return delay_ms


PASS = LinkVerdict()


def exponential(mean: float, rng: Rng) -> float:
    """Draw from the exponential distribution with that mean."""
    return -mean * log(1.0 - rng.random())


def verdict_for(rules: Iterable[LinkRule], source: str, target: str, api: str | None) -> LinkVerdict:
    """Combine the matching rules into one verdict.

    A cut or a drop rate of 1 cuts the link, latencies add up, probabilities combine as independent events, and the
    lowest bandwidth applies.
    """
    matching = [rule for rule in rules if rule.matches(source, target, api)]
    if not matching:
        return PASS
    return LinkVerdict(
        cut=any(rule.cut or rule.drop_rate >= 1 for rule in matching),
        latency_ms=sum(rule.latency_ms for rule in matching),
        jitter_ms=sum(rule.jitter_ms for rule in matching if rule.distribution == "uniform"),
        drop_rate=_any_probability(rule.drop_rate for rule in matching),
        tail_ms=sum(rule.jitter_ms for rule in matching if rule.distribution == "exponential"),
        duplicate_rate=_any_probability(rule.duplicate_rate for rule in matching),
        reorder_rate=_any_probability(rule.reorder_rate for rule in matching),
        bandwidth=min((rule.bandwidth for rule in matching if rule.bandwidth), default=0.0),
        held=any(rule.held for rule in matching),
        waits_for_disk=any(rule.waits_for_disk for rule in matching),
        rules=tuple(matching),
    )


def idle_rules(rules: Iterable[LinkRule], client: str, broker: str) -> dict[str, LinkRule]:
    """Return the rules that silence a client's connections to a broker when they are idle, by fault ID."""
    return {rule.fault: rule for rule in rules if rule.idle_us and rule.covers(client, broker)}


def raft_message_name(message: Any) -> str:
    """Return which of `RAFT_MESSAGES` a protobuf `RaftMessage` holds."""
    return _RAFT_MESSAGE_OF_FIELD[message.WhichOneof("body")]


def rules_naming(rules: Iterable[LinkRule], source: str, target: str, name: str) -> list[LinkRule]:
    """Return the rules of a link that single out one of `RAFT_MESSAGES`."""
    return [
        rule for rule in rules if name in rule.apis and RAFT_STREAM not in rule.apis and rule.covers(source, target)
    ]


def discarding_rule(naming: Iterable[LinkRule], rng: Rng) -> LinkRule | None:
    """Draw which of the rules that name a Raft message discards it, if any."""
    return next((rule for rule in naming if rule.drop_rate and rng.random() < rule.drop_rate), None)


def _any_probability(chances: Iterable[float]) -> float:
    """Return the probability that at least one of several independent events occurs."""
    neither = 1.0
    for chance in chances:
        neither *= 1.0 - chance
    return 1.0 - neither
