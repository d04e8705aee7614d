"""Events reach their handlers in the order of subscription, and a follower's skip those that need a leader."""

from __future__ import annotations

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.handlers import Handler, LeaderOnly, dispatch
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.events import HighWatermarkAdvanced, Traced

KIND = HighWatermarkAdvanced.kind


def advanced(node: str, role: str) -> Traced:
    return Traced(0, node, HighWatermarkAdvanced(topic="t", partition=0, high_watermark=0, leader_epoch=0, role=role))


EVENTS = advanced("b1", "leader"), advanced("b2", "follower")


def recorder(calls: list[str], name: str) -> Handler:
    return lambda traced, _: calls.append(f"{name} {traced.node}")


def test_leader_only_handler_keeps_its_place_and_skips_followers() -> None:
    model, calls = TraceModel(ClusterState()), []
    model.subscribe({KIND: LeaderOnly(recorder(calls, "leader"))})
    model.subscribe({KIND: recorder(calls, "last")})
    model.subscribe_first({KIND: recorder(calls, "first")})
    model.apply(*EVENTS)
    assert calls == ["first b1", "leader b1", "last b1", "first b2", "last b2"]


def test_leader_only_handler_skips_followers_without_a_model() -> None:
    calls: list[str] = []
    for traced in EVENTS:
        dispatch({KIND: LeaderOnly(recorder(calls, "leader"))}, traced)
    assert calls == ["leader b1"]


def test_unsubscribed_handlers_get_no_events_of_either_role() -> None:
    model, calls = TraceModel(ClusterState()), []
    for handler in (recorder(calls, "any"), LeaderOnly(recorder(calls, "leader"))):
        model.subscribe({KIND: handler})
        model.unsubscribe({KIND: handler})
    model.apply(*EVENTS)
    assert calls == []
