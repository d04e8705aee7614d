"""The gRPC service through which the lab injects faults into a running node, and the wire form of the rules."""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from fencepost.base.capacity import CapacityRule
from fencepost.base.security.tls import CertificateRule
from fencepost.rpc import lab_pb2, lab_pb2_grpc
from fencepost.runtime.faulty_disk import DiskRule
from fencepost.runtime.links import LinkRule
from fencepost.runtime.node_rules import NodeFaults, NodeRule
from fencepost.runtime.skewed_clock import ClockRule
from fencepost.server.request_faults import RequestRule

if TYPE_CHECKING:  # the supervisor needs only the wire form, and starts faster without the nodes' modules
    from fencepost.runtime.live.faults.link_table import LinkTable

_Rule = TypeVar("_Rule", LinkRule, DiskRule, ClockRule, RequestRule, CertificateRule, CapacityRule)


_Timed = TypeVar("_Timed", LinkRule, NodeRule)


class _TimedRules(Generic[_Timed]):
    """Applies rules, and drops those of a fault whose time is up."""

    def __init__(self, apply: Callable[[list[_Timed]], None]) -> None:
        self._apply: Callable[[list[_Timed]], None] = apply
        self._rules: list[_Timed] = []
        self._timers: list[asyncio.TimerHandle] = []

    def replace(self, rules: list[_Timed], remaining_s: Mapping[str, float]) -> None:
        for timer in self._timers:
            timer.cancel()
        loop = asyncio.get_running_loop()
        self._timers = [loop.call_later(left, self._drop, {fault}) for fault, left in remaining_s.items() if left > 0]
        self._rules = rules
        self._drop({fault for fault, left in remaining_s.items() if left <= 0})

    def _drop(self, faults: set[str]) -> None:
        self._rules = [rule for rule in self._rules if isinstance(rule, CertificateRule) or rule.fault not in faults]
        self._apply(self._rules)


class LabService(lab_pb2_grpc.LabServicer):
    """Receives fault rules from the lab.

    `note_unsynced` records the data that a power loss would discard.
    """

    def __init__(
        self,
        table: LinkTable,
        faults: NodeFaults,
        note_unsynced: Callable[[], None],
    ) -> None:
        self._table = table
        self._faults = faults
        self._note_unsynced = note_unsynced
        self._link_rules = _TimedRules[LinkRule](table.replace)
        self._node_rules = _TimedRules[NodeRule](faults.replace)

    async def SetLinkRules(self, request: lab_pb2.SetLinkRulesRequest, _context: object) -> lab_pb2.SetLinkRulesReply:
        """Apply the rules before responding."""
        self._link_rules.replace([rule_from_message(rule) for rule in request.rules], request.remaining_s)
        return lab_pb2.SetLinkRulesReply()

    async def SetNodeRules(self, request: lab_pb2.SetNodeRulesRequest, _context: object) -> lab_pb2.SetNodeRulesReply:
        """Apply the rules before responding."""
        for rule in request.requests:
            self._table.hits.track(rule.fault)
        for limit in request.capacity:
            if limit.fault:
                self._table.hits.track(limit.fault)
        self._node_rules.replace(node_rules_from_message(request), request.remaining_s)
        return lab_pb2.SetNodeRulesReply()

    async def ReadHits(self, request: lab_pb2.ReadHitsRequest, _context: object) -> lab_pb2.ReadHitsReply:
        """Return this process's running hit counts."""
        faults = self._table.hits.faults
        for fault in request.ended:
            faults.pop(fault, None)
        rows = [
            lab_pb2.FaultHits(fault=fault, count=hits.count, peers_hit=[*hits.peers_hit], peers_seen=[*hits.peers_seen])
            for fault, hits in faults.items()
        ]
        return lab_pb2.ReadHitsReply(faults=rows)

    async def ExpireElectionTimer(
        self, request: lab_pb2.ExpireElectionTimerRequest, _context: object
    ) -> lab_pb2.ExpireElectionTimerReply:
        """Start an election before responding."""
        return lab_pb2.ExpireElectionTimerReply(has_expired=self._faults.requests.expire_election_timer())

    async def LosePower(self, request: lab_pb2.LosePowerRequest, _context: object) -> lab_pb2.LosePowerReply:
        """Record the unsynced data and exit without responding, so nothing is synced or acknowledged in between."""
        self._note_unsynced()
        os.kill(os.getpid(), signal.SIGKILL)
        return lab_pb2.LosePowerReply()


def rule_from_message(message: lab_pb2.LinkRule) -> LinkRule:
    """Decode a link rule."""
    return _read(LinkRule, message)


def rule_to_message(rule: LinkRule) -> lab_pb2.LinkRule:
    """Encode a link rule."""
    return lab_pb2.LinkRule(**_written(rule))


def node_rules_from_message(message: lab_pb2.SetNodeRulesRequest) -> list[NodeRule]:
    """Decode a node's rules."""
    return [
        *(_read(DiskRule, rule) for rule in message.disk),
        *(_read(ClockRule, rule) for rule in message.clock),
        *(_read(RequestRule, rule) for rule in message.requests),
        *(_read(CertificateRule, rule) for rule in message.certificates),
        *(_read(CapacityRule, rule) for rule in message.capacity),
    ]


def node_rules_to_message(rules: Sequence[NodeRule]) -> lab_pb2.SetNodeRulesRequest:
    """Encode a node's rules."""
    return lab_pb2.SetNodeRulesRequest(
        disk=[lab_pb2.DiskRule(**_written(rule)) for rule in rules if isinstance(rule, DiskRule)],
        clock=[lab_pb2.ClockRule(**_written(rule)) for rule in rules if isinstance(rule, ClockRule)],
        requests=[lab_pb2.RequestRule(**_written(rule)) for rule in rules if isinstance(rule, RequestRule)],
        certificates=[lab_pb2.CertificateRule(**_written(rule)) for rule in rules if isinstance(rule, CertificateRule)],
        capacity=[lab_pb2.CapacityRule(**_written(rule)) for rule in rules if isinstance(rule, CapacityRule)],
    )


def _written(rule: Any) -> dict[str, Any]:
    """Return a rule's fields, which have the same names in its protobuf message."""
    return {field.name: getattr(rule, field.name) for field in fields(rule)}


def _read(kind: type[_Rule], message: Any) -> _Rule:
    values: dict[str, Any] = {field.name: getattr(message, field.name) for field in fields(kind)}
    for name, value in values.items():
        if not isinstance(value, str | bool | int | float):
            values[name] = tuple(value)
    return kind(**values)
