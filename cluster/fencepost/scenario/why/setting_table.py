"""What `--why` and `tune` know about a setting: its trade-offs, its legal values and its companions.

A client's config is described in `base/config/client_table.py`. This module adds the other settings, and applies both.

A `Tie` relates two settings, such as a session and its heartbeat. If a new value of one breaks the tie, either the
other follows as its *companion*, or the value is not legal.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cache
from math import ceil, floor, inf
from typing import Any, NamedTuple

from fencepost.base.config.client_configs import ENTRIES, NUMBERS, TradeOffs
from fencepost.base.config.client_table import CLIENT_TIES, Tie
from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.client.producer.config import IDEMPOTENT_IN_FLIGHT_MAX
from fencepost.scenario.language.keys.clients import Client, split_prefix
from fencepost.scenario.language.keys.library_configs import counterpart, definition
from fencepost.scenario.language.planning.broker_session import (
    BROKER_SESSION,
    SHORT_SESSION_RISK,
    shortens_broker_session,
)
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.why.changes import Change, Path, paths_of
from fencepost.scenario.why.values import client_number, number_at, own_name, own_number, value_at

IN_FLIGHT = "max.in.flight.requests.per.connection"
RETRIES_MAX = 2**31 - 1
"""The default of Java and of librdkafka. The delivery timeout then ends a send."""

_OF_CLIENTS = {entry.name: entry.trade_offs for entry in ENTRIES if entry.trade_offs}
_SESSION = _OF_CLIENTS["session.timeout.ms"]
_HEARTBEAT = _OF_CLIENTS["heartbeat.interval.ms"]
_RECORD_SIZE = _OF_CLIENTS["max.request.size"]
_RETENTION = TradeOffs("records are deleted sooner", "more disk space")
_FLUSH = TradeOffs("more writes wait for the disk")
_QUOTA = TradeOffs("the client is throttled sooner", "the client can take bandwidth from others")
_THROTTLE = TradeOffs("a reassignment takes longer", "the copying takes more bandwidth from clients")
_SHORTER_TIMER = TradeOffs(
    "a shorter timer causes more requests or more false alarms", "what it detects is found later"
)

_OF_VALUES = {
    **_OF_CLIENTS,
    "group.consumer.session.timeout.ms": _SESSION,
    "group.share.session.timeout.ms": _SESSION,
    "group.consumer.heartbeat.interval.ms": _HEARTBEAT,
    "group.share.heartbeat.interval.ms": _HEARTBEAT,
    "group.initial.rebalance.delay.ms": TradeOffs("more rebalances as a group starts", "a new group starts later"),
    "group.share.record.lock.duration.ms": TradeOffs(
        "slow work is delivered again", "the records of a crashed member wait for longer"
    ),
    "max.message.bytes": _RECORD_SIZE,
    "message.max.bytes": _RECORD_SIZE,
    BROKER_SESSION: TradeOffs(SHORT_SESSION_RISK, "a crashed leader is replaced later"),
    "replica.lag.time.max.ms": TradeOffs(
        "a slow follower leaves the ISR sooner", "a stuck follower blocks writes for longer"
    ),
    "min.insync.replicas": TradeOffs(higher="writes with acks=all stop after fewer failures"),
    "unclean.leader.election.enable": TradeOffs("a partition stays offline until an eligible replica returns"),
    "flush.messages": _FLUSH,
    "flush.ms": _FLUSH,
    "retention.ms": _RETENTION,
    "retention.bytes": _RETENTION,
    "segment.ms": TradeOffs("more files", "records outlive their retention for longer"),
    "log.retention.check.interval.ms": TradeOffs("more checks", "records outlive their retention for longer"),
    "offsets.topic.replication.factor": TradeOffs(higher="more disk space and replication traffic"),
    "offsets.retention.minutes": TradeOffs(higher="unused groups are kept for longer"),
    "throttle": _THROTTLE,
    "leader.replication.throttled.rate": _THROTTLE,
    "follower.replication.throttled.rate": _THROTTLE,
    "producer-byte-rate": _QUOTA,
    "consumer-byte-rate": _QUOTA,
}

_OF_DEFAULTS = {
    **{entry.name: entry.cost_of_default for entry in ENTRIES if entry.cost_of_default},
    "on-revoke": "a rebalance can repeat the current batch",
    "grace": "a stuck shutdown delays a deployment for longer",
    "work": "the application must be that much faster",
    "profile": "all timeouts of the cluster change",
    "library": "the application needs another client",
}
"""For the settings without an order: the cost of omitting one."""

_HEARTBEATS_PER_SESSION = 4


def is_classic_member(client: Client) -> bool:
    """Whether a client sets its own session timeout."""
    return client.group is not None and not client.has_member_epochs


def _states_in_java(client: Client, config: str) -> bool:
    """Java adapts the default of a limit to the configs below it, but not a stated value."""
    return client.library == "java" and config in client.config


CLIENT_KINDS: Mapping[str, Callable[[Client], bool]] = {
    "java": lambda client: client.library == "java",
    "librdkafka": lambda client: client.library == "librdkafka",
    "member": lambda client: client.group is not None,
    "classic-member": is_classic_member,
    "librdkafka-member": lambda client: client.library == "librdkafka" and is_classic_member(client),
    "working": lambda client: client.work > 0,
    "committing": lambda client: client.commits_offsets,
    "auto-committing": lambda client: client.commits_automatically,
    "transactional": lambda client: client.is_transactional,
    "padding": lambda client: client.size > 0,  # records without padding do not fill even a tenth of a default buffer
    "limits-backoff": lambda client: client.library != "aiokafka",
    "limits-reconnect-backoff": lambda client: (
        client.library == "librdkafka" or _states_in_java(client, "reconnect.backoff.max.ms")
    ),
    "limits-java-delivery": lambda client: _states_in_java(client, "delivery.timeout.ms"),
}
"""The clients to which the table of client configs can limit a tie or a probe."""


def _group_ties(prefix: str) -> tuple[Tie, ...]:
    heartbeat, session = f"{prefix}.heartbeat.interval.ms", f"{prefix}.session.timeout.ms"
    return (
        Tie(heartbeat, session, "lesser", factor=1.5, is_heartbeat=True),
        Tie(f"{prefix}.min.session.timeout.ms", session, "lesser"),
        Tie(session, f"{prefix}.max.session.timeout.ms"),
        Tie(f"{prefix}.min.heartbeat.interval.ms", heartbeat, "lesser"),
        Tie(heartbeat, f"{prefix}.max.heartbeat.interval.ms"),
    )


_TIES = (
    # Kafka logs an error for fewer than two heartbeats in a session (`KafkaConfig.validateValues`).
    Tie("broker.heartbeat.interval.ms", BROKER_SESSION, "lesser", factor=2, is_heartbeat=True),
    Tie("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    Tie("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
    Tie("connection.failed.authentication.delay.ms", "connections.max.idle.ms", margin=1),
    *_group_ties("group.consumer"),
    *_group_ties("group.share"),
    Tie("group.share.min.record.lock.duration.ms", "group.share.record.lock.duration.ms", "lesser"),
    Tie("group.share.record.lock.duration.ms", "group.share.max.record.lock.duration.ms"),
    *CLIENT_TIES,
)


class _Pair(NamedTuple):
    """A tie between two settings of a plan. `margin` includes the tie's `plus`."""

    tie: Tie
    lesser: Path
    greater: Path
    margin: int

    def least_greater(self, lesser: float) -> float:
        return lesser * self.tie.factor + self.margin

    def greatest_lesser(self, greater: float) -> float:
        return (greater - self.margin) / self.tie.factor


@cache
def java_name(config: str) -> str:
    """Return the name under which the table lists a config of any library."""
    _, config = split_prefix(config)
    if (own := definition("librdkafka", config)) is None or config in _OF_VALUES:
        return config
    return next((name for name in _OF_VALUES if counterpart("librdkafka", name) == own.names[0]), own.names[0])


def is_number(client: Client, name: str) -> bool:
    """Whether a config of a client's library is a number that can change a simulated run."""
    if client.library != "librdkafka":
        return split_prefix(name)[1] in NUMBERS
    own = definition(client.library, name)
    return own is not None and own.is_simulated and own.lowest is not None


def legal_range(plan: Plan, path: Path, *, with_companions: bool = True) -> tuple[float, float]:
    """Return the lowest and the highest value that Kafka and the client accept. Either may be infinite."""
    return _lowest(plan, path, with_companions), _highest(plan, path, with_companions)


def nearest_legal(plan: Plan, path: Path, value: int) -> int:
    """Return the nearest value that is legal, if need be with companions."""
    low, high = legal_range(plan, path)
    return int(min(max(value, low), high))


def limiting_configs(plan: Plan, path: Path) -> list[str]:
    """Return the names of the settings that a setting is tied to."""
    pairs = [pair for pair in _pairs(plan, path) if pair.tie.follows == "neither"]
    return [other[-1] for pair in pairs for other in (pair.lesser, pair.greater) if other != path]


def companions(plan: Plan, edits: Mapping[Path, Any]) -> dict[Path, int]:
    """Return the other settings that must change with some edits."""
    required: dict[Path, int] = {}
    pending = list(edits.items())
    for path, value in pending:  # the list grows
        for other, number in _required_by(plan, path, value):
            if other not in edits and other not in required:
                required[other] = number
                pending.append((other, number))
    return required


def added_conflicts(before: Plan, after: Plan) -> list[str]:
    """Describe each tie that a change of settings breaks. One that the user's own values break does not count."""
    broken = conflicts(after)
    accepted = conflicts(before) if broken else []
    return [conflict for conflict in broken if conflict not in accepted]


def edits_text(edits: Mapping[Path, int]) -> list[str]:
    """Return each different `name=value` of some numeric edits."""
    return list(dict.fromkeys(f"{path[-1]}={number}" for path, number in edits.items()))


def _required_by(plan: Plan, path: Path, value: object) -> Iterator[tuple[Path, int]]:
    if path[0] == "clients" and path[-1] == "enable.idempotence" and value is True:
        yield from _required_by_idempotence(path[1], plan.stated_clients[path[1]])
    elif isinstance(value, int) and not isinstance(value, bool):
        yield from _required_by_ties(plan, path, value)


def _required_by_ties(plan: Plan, path: Path, value: int) -> Iterator[tuple[Path, int]]:
    """Yield the other side of each tie that a value breaks, if that side follows, with a value that restores it."""
    for pair in _pairs(plan, path):
        lesser, greater = (value if side == path else number_at(plan, side) for side in (pair.lesser, pair.greater))
        if lesser is None or greater is None or greater >= pair.least_greater(lesser):
            continue
        if path == pair.lesser and pair.tie.follows in ("greater", "either"):
            yield pair.greater, ceil(pair.least_greater(value))
        elif path == pair.greater and pair.tie.follows in ("lesser", "either"):
            wanted = value // _HEARTBEATS_PER_SESSION if pair.tie.is_heartbeat else floor(pair.greatest_lesser(value))
            yield pair.lesser, nearest_legal(plan, pair.lesser, wanted)


def _required_by_idempotence(name: str, client: Client) -> Iterator[tuple[Path, int]]:
    in_flight, retries = own_name(client, IN_FLIGHT), own_name(client, "retries")
    if in_flight and int(client.config.get(in_flight, 1)) > IDEMPOTENT_IN_FLIGHT_MAX:
        yield ("clients", name, "config", in_flight), IDEMPOTENT_IN_FLIGHT_MAX
    if retries and own_number(client, retries) == 0:
        yield ("clients", name, "config", retries), RETRIES_MAX


def _lowest(plan: Plan, path: Path, with_companions: bool) -> float:
    lowest = _own_range(plan, path)[0]
    for pair in _pairs(plan, path):
        follows = with_companions and pair.tie.follows in ("lesser", "either")
        if path == pair.greater:
            lesser = max(1, _lowest(plan, pair.lesser, True)) if follows else number_at(plan, pair.lesser)
            lowest = lowest if lesser is None else max(lowest, ceil(pair.least_greater(lesser)))
    return lowest


def _highest(plan: Plan, path: Path, with_companions: bool) -> float:
    highest = _own_range(plan, path)[1]
    for pair in _pairs(plan, path):
        follows = with_companions and pair.tie.follows in ("greater", "either")
        if path == pair.lesser:
            greater = _highest(plan, pair.greater, True) if follows else number_at(plan, pair.greater)
            highest = highest if greater in (None, inf) else min(highest, floor(pair.greatest_lesser(greater or 0)))
    return highest


def _own_range(plan: Plan, path: Path) -> tuple[float, float]:
    """Return the range of a config by itself. A scenario may go below Kafka's, but advice may not."""
    match path:
        case ("clients", name, "config", config) if name in plan.stated_clients:
            client = plan.stated_clients[name]
            if (own := definition(client.library, config)) is None:
                return 0, inf
            is_capped = java_name(config) == IN_FLIGHT and (client.library == "java" or client.is_idempotent)
            highest = inf if own.highest is None else own.highest
            return own.lowest or 0, IDEMPOTENT_IN_FLIGHT_MAX if is_capped else highest
        case ("cluster", "config", config) if config in DEFINITIONS:
            ranges = DEFINITIONS[config].broker_ranges or DEFINITIONS[config].ranges
        case ("cluster", "topics", _, "config", config) if config in TOPIC_DEFINITIONS:
            ranges = TOPIC_DEFINITIONS[config].ranges
        case _:
            ranges = ()
    return (ranges[0][0], ranges[-1][1]) if ranges else (-inf, inf)


def _pairs(plan: Plan, path: Path) -> list[_Pair]:
    """Return the ties of one setting. A broker's limit for clients is not bound by them."""
    owner = path[1] if path[0] == "clients" else None
    return [pair for pair in _pairs_of(plan, owner) if path in (pair.lesser, pair.greater)]


def _pairs_of(plan: Plan, owner: str | None) -> Iterator[_Pair]:
    """Yield the ties of a client, or else those among the brokers' configs."""
    client = plan.stated_clients.get(owner) if owner else None

    def path_of(config: str) -> Path | None:
        if owner and client and (name := own_name(client, config)):
            return "clients", owner, "config", name
        is_of_brokers = client is None or (config in DEFINITIONS and config not in NUMBERS)
        return ("cluster", "config", config) if is_of_brokers else None

    for tie in _TIES:
        applies = (client is not None and CLIENT_KINDS[tie.clients](client)) if tie.clients else owner is None
        if applies and (lesser := path_of(tie.lesser)) and (greater := path_of(tie.greater)):
            added = client_number(client, tie.plus) if client and tie.plus else None
            yield _Pair(tie, lesser, greater, tie.margin + (added or 0))


def conflicts(plan: Plan) -> list[str]:
    """Describe each tie that a plan breaks."""
    broken = []
    for owner in (None, *plan.stated_clients):
        for pair in _pairs_of(plan, owner):
            lesser, greater = number_at(plan, pair.lesser), number_at(plan, pair.greater)
            if lesser is not None and greater is not None and greater < pair.least_greater(lesser):
                broken.append(f"{pair.greater[-1]}={greater} is too low for {pair.lesser[-1]}={lesser}")
    return broken


def trade_off_of_value(config: str, old: float, new: float) -> str:
    """Return the cost of another value of a setting, or nothing if none is known. A negative limit is unlimited."""
    is_timer = config.endswith(("timeout.ms", "interval.ms"))
    trade_offs = _OF_VALUES.get(java_name(config), _SHORTER_TIMER if is_timer else TradeOffs())
    return trade_offs.lower if (new < 0, new) < (old < 0, old) else trade_offs.higher


def trade_off_of(change: Change, plan: Plan, changed: Plan) -> str:
    """Return the cost of a change, from its first setting that has one. The risk to the brokers comes first."""
    if shortens_broker_session(plan, changed):
        return SHORT_SESSION_RISK
    if change.trade_off:
        return change.trade_off
    for path in paths_of(change.patch):
        old, new = (_number(value_at(version, path)) for version in (plan, changed))
        if change.kind == "setting" and path[-1] in _OF_DEFAULTS:
            return _OF_DEFAULTS[path[-1]]
        if old is not None and new is not None and (trade_off := trade_off_of_value(path[-1], old, new)):
            return trade_off
    return ""


def _number(value: object) -> int | None:
    text = str(value).lower()
    return int(text) if text.removeprefix("-").isdecimal() else {"false": 0, "true": 1}.get(text)
