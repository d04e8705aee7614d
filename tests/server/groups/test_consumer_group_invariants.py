"""Checks the invariants of KIP-848's TLA+ specification on random histories, after every step and at the end.

Members join, lose heartbeat responses, revoke late, crash, leave and rejoin. Topics are created, expanded, deleted and
recreated. The coordinator fails over, appends fail, and time passes.
"""

from __future__ import annotations

from random import Random
from typing import Any

import pytest
from driven_consumers import Consumer, DrivenConsumers, settle
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.server.groups.consumer import heartbeat, reconciliation
from fencepost.server.groups.consumer.group import ConsumerGroup
from fencepost.server.groups.consumer.states import ConsumerGroupState, MemberState

SIZES = (0, 1, 3, 5)
TOPICS = ("orders", "payments", "refunds")
SUBSCRIPTIONS = (("orders",), ("orders", "payments"), TOPICS, ("refunds",))


class History:
    """A random history. `step` performs one action and checks the invariants."""

    def __init__(self, seed: int) -> None:
        self.rng = Random(seed)
        self.groups = DrivenConsumers({"orders": 3, "payments": 2}, **self._settings())
        self.consumers: list[Consumer] = []
        self.epochs: dict[str, int] = {}
        self.member_count = 0

    def _settings(self) -> dict[str, Any]:
        names = ("uniform", "range") if self.rng.random() < 0.5 else ("range", "uniform")
        return {"assignors": names}

    def run(self, steps: int) -> None:
        for _ in range(steps):
            self.step()
        self.groups.log_is_full = False
        self.finish()

    def step(self) -> None:
        actions = (self.beat, self.beat, self.beat, self.revoke, self.revoke, self.join, self.leave, self.crash)
        more = (self.change_topics, self.move, self.wait, self.fill_log, self.change_subscription)
        self.rng.choice((*actions, *actions, *more))()
        self.check()

    # --- actions ------------------------------------------------------------------------------

    def join(self) -> None:
        if len(self.consumers) < 5:
            self.member_count += 1
            topics = self.rng.choice(SUBSCRIPTIONS)
            settings: dict[str, Any] = {"assignor": self.rng.choice((None, "uniform", "range"))}
            if self.rng.random() < 0.3:
                settings["regex"] = self.rng.choice(("ord.*", ".*s", "re(f|g)unds"))
            self.consumers.append(Consumer(self.groups, f"m{self.member_count}", *topics, **settings))
            self.consumers[-1].beat()

    def beat(self) -> None:
        if self.consumers:
            is_lost = self.rng.random() < 0.2
            self.rng.choice(self.consumers).beat(loses_response=is_lost, reports=self.rng.random() < 0.7)

    def revoke(self) -> None:
        if self.consumers:
            self.rng.choice(self.consumers).revoke()

    def leave(self) -> None:
        if self.consumers:
            self.consumers.pop(self.rng.randrange(len(self.consumers))).leave()

    def crash(self) -> None:
        """Stop a client without leaving the group."""
        if self.consumers:
            self.consumers.pop(self.rng.randrange(len(self.consumers)))

    def change_subscription(self) -> None:
        if self.consumers:
            consumer = self.rng.choice(self.consumers)
            consumer.topics, consumer.sends_full_request = self.rng.choice(SUBSCRIPTIONS), True

    def change_topics(self) -> None:
        sizes = {name: self.rng.choice(SIZES) for name in TOPICS}
        generation = self.rng.randrange(2)
        self.groups.set_topics({name: size for name, size in sizes.items() if size}, generation)

    def move(self) -> None:
        """Fail over to a new coordinator."""
        self.groups = self.groups.failover()
        for consumer in self.consumers:
            consumer.groups = self.groups

    def wait(self) -> None:
        """Send a heartbeat from every live client, then advance the clock."""
        for consumer in self.consumers:
            consumer.beat(reports=False)
        self.groups.sleep(self.rng.choice((1_000, 30_000, 44_000)))

    def fill_log(self) -> None:
        self.groups.log_is_full = not self.groups.log_is_full

    # --- invariants ---------------------------------------------------------------------------

    @property
    def group(self) -> ConsumerGroup | None:
        group = self.groups.shard._groups.get("g")
        assert group is None or isinstance(group, ConsumerGroup)
        return group

    def check(self) -> None:
        self.check_client_ownership()
        if self.group is not None:
            check_group(self.group, self.groups)
            for member_id, member in self.group.members.items():
                assert self.epochs.get(member_id, 0) <= member.epoch, f"the epoch of {member_id} decreased"
                self.epochs[member_id] = member.epoch
            removed = [member_id for member_id in self.epochs if member_id not in self.group.members]
            for member_id in removed:
                del self.epochs[member_id]

    def check_client_ownership(self) -> None:
        """No two live, unfenced clients own the same partition."""
        owners: dict[Any, str] = {}
        for consumer in self.consumers:
            member = self.group.members.get(consumer.member_id) if self.group is not None else None
            if member is None or consumer.epoch not in (member.epoch, member.previous_epoch):
                continue  # fenced, so its ownership does not count
            for partition in sorted(consumer.owned):
                assert partition not in owners, f"{consumer.member_id} and {owners[partition]} own {partition}"
                owners[partition] = consumer.member_id

    def finish(self) -> None:
        """Without further faults, the group converges to its target assignment."""
        self.groups.sleep(0)
        settle(*self.consumers, rounds=60)
        self.groups.sleep(50_000)
        settle(*self.consumers, rounds=60)
        self.check()
        group = self.group
        if group is not None and self.consumers:
            assert group.state is ConsumerGroupState.STABLE, group.state
            assert {consumer.member_id for consumer in self.consumers} == set(group.members)
            for consumer in self.consumers:
                assert consumer.owned == group.targets[consumer.member_id]
                assert consumer.epoch == group.epoch


def check_group(group: ConsumerGroup, groups: DrivenConsumers) -> None:
    """Check the invariants of the coordinator's state."""
    owned: list[Any] = []
    targeted: list[Any] = []
    for member_id, member in group.members.items():
        owned += sorted(member.owned)
        targeted += sorted(group.targets.get(member_id, frozenset()))
        assert not member.assigned & member.revoking
        assert member.epoch <= group.target_epoch <= group.epoch
        assert bool(member.revoking) <= (member.state is MemberState.UNREVOKED_PARTITIONS)
        if member.epoch == group.target_epoch:  # a member at the target epoch has no other member's target
            others = frozenset(part for key, target in group.targets.items() if key != member_id for part in target)
            assert not member.assigned & others
    assert len(owned) == len(set(owned)), "a partition has two owners"
    assert len(targeted) == len(set(targeted)), "a partition is assigned twice"
    if group.state is ConsumerGroupState.STABLE:
        assert all(member.epoch == group.epoch and not member.revoking for member in group.members.values())
    if group.members and group.topics_seen == groups.topics.version and group.epoch == group.target_epoch:
        image = groups.topics.image
        wanted = [
            (image.topics[name].topic_id, number)
            for name in group.subscribed_topics()
            if name in image.topics
            for number in range(len(image.topics[name].partitions))
        ]
        assert sorted(targeted) == sorted(wanted), "every subscribed partition is assigned once"


@pytest.mark.thorough_except(r"\[\d\]")
@pytest.mark.extended_except(r"\[(?!\d{3})")
@pytest.mark.parametrize("seed", range(150))
def test_invariants_hold_after_every_step_and_group_converges(seed: int) -> None:
    History(seed).run(120)


@pytest.mark.parametrize("bug", ["assigns what others own", "skips revocation", "never reassigns"])
def test_invariants_detect_injected_bug(bug: str, monkeypatch: pytest.MonkeyPatch) -> None:
    if bug == "assigns what others own":
        original = reconciliation.reconcile

        def reconcile(member: Any, epoch: int, target: Any, owned_by_others: Any, reported: Any) -> Any:
            return original(member, epoch, target, frozenset(), reported)

        monkeypatch.setattr(heartbeat, "reconcile", reconcile)
    elif bug == "skips revocation":
        original = reconciliation.reconcile

        def reconcile(member: Any, epoch: int, target: Any, owned_by_others: Any, reported: Any) -> Any:
            return original(member, epoch, target, owned_by_others, frozenset())

        monkeypatch.setattr(heartbeat, "reconcile", reconcile)
    else:
        monkeypatch.setattr(ConsumerGroup, "with_targets", lambda group, topics, settings: group)
    with pytest.raises(AssertionError):
        for seed in range(50):
            History(seed).run(120)


def test_repeated_join_gets_same_response() -> None:
    groups = DrivenConsumers()
    first = groups.join_new("m1")
    again = groups.join_new("m1")
    assert replace(again, previous_heartbeat_ms=None) == first and again.error is ErrorCode.NONE
    assert replace(again, assignment=None).member_epoch == 1
