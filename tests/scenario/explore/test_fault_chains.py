"""Chains wait for events, fit any cluster, stay within the loss budget, and can be shrunk."""

from __future__ import annotations

from functools import reduce
from pathlib import Path

import pytest

from fencepost.scenario import Document, explored, make_plan, read_document, with_override
from fencepost.scenario.explore.reductions import fewer_triggers
from fencepost.scenario.explore.steps import StepList

BUNDLED = Path(__file__).resolve().parents[3] / "scenarios"
FLUSH = "cluster/topics/orders/config/flush.messages=1"


def schedules(name: str, *overrides: str, seeds: int = 25) -> list[Document]:
    document = reduce(with_override, overrides, read_document((BUNDLED / f"{name}.yaml").read_text()))
    return [explored(document, seed) for seed in range(seeds)]


def blackouts(name: str, *overrides: str) -> list[Document]:
    return [one for one in schedules(name, *overrides) if "brokers" in [step.get("power-off") for step in one["steps"]]]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "events"),
    [
        ("standard-cluster", {"leader", "isr", "active-controller"}),
        ("group-survives-its-coordinator", {"group-state"}),
        ("exactly-once-under-kills", {"txn-state"}),
    ],
)
def test_faults_wait_for_the_events_of_the_workload(name: str, events: set[str]) -> None:
    conditions = [step.when.text for one in schedules(name) for step in make_plan(one).steps if step.when]
    assert {condition.split()[0].partition("(")[0] for condition in conditions} >= events


@pytest.mark.thorough
def test_all_brokers_lose_power_only_if_every_topic_in_use_is_flushed() -> None:
    assert blackouts("standard-cluster", FLUSH)
    assert not blackouts("standard-cluster")
    assert not blackouts("standard-cluster", FLUSH, "clients/r1/group=g"), "the offsets topic is not flushed"


def test_a_combined_node_does_not_lose_power_as_a_controller() -> None:
    for one in schedules("standard-cluster", FLUSH, "cluster/combined=true"):
        targets = [step["power-off"] for step in one["steps"] if "power-off" in step]
        assert len(targets) <= 1
        assert not {"brokers", "controllers", "active-controller"} & set(targets)


@pytest.mark.thorough
def test_run_that_wipes_a_broker_does_not_restart_brokers_repeatedly() -> None:
    wiping = [one for one in schedules("standard-cluster", seeds=60) if any("wipe" in step for step in one["steps"])]
    repeated = [step for one in wiping for step in one["steps"] if "every" in step]
    assert repeated
    assert not any("restart" in step for step in repeated)


@pytest.mark.parametrize(("acks", "is_checked"), [("all", True), ("1", False)])
def test_compaction_is_checked_if_records_are_durable(acks: str, is_checked: bool) -> None:
    plain = "clients/p1/config/enable.idempotence=false"
    (one,) = schedules("compaction-under-kills", plain, f"clients/p1/acks={acks}", seeds=1)
    assert ("compaction-keeps-the-latest" in [check["id"] for check in one["expect"]]) == is_checked


@pytest.mark.thorough
@pytest.mark.parametrize("group", ["billing (eu)", "a)b", "a, b == c", " größe "])
def test_any_group_name_gives_valid_schedules(group: str) -> None:
    for one in schedules("standard-cluster", f'clients/r1/group="{group}"', seeds=15):
        assert make_plan(one).steps


def test_chain_is_truncated_at_end_of_run() -> None:
    steps = StepList(4_000)
    first = steps.at(3_000, {"kill": "b1"})
    steps.when(steps.after(first, 1_000, {"kill": "b2"}), "isr-full")
    assert [step["id"] for step in steps.documents()] == [first]


def test_shrinking_removes_a_step_that_others_follow() -> None:
    first = {"id": "a", "at": "1s", "kill": "b1"}
    wait = {"id": "b", "after": "a + 200ms", "when": "isr-full"}
    last = {"id": "c", "after": "b + 30ms", "kill": "b2"}
    assert [one["steps"] for one in fewer_triggers({"steps": [first, wait, last]})] == [
        [{"id": "b", "when": "isr-full"}, last],
        [first, {**last, "after": "a + 230ms"}],
    ]


@pytest.mark.thorough
@pytest.mark.extended
@pytest.mark.parametrize("seeds", [range(2), pytest.param(range(2, 8), marks=pytest.mark.soak)], ids=str)
def test_every_bundled_cluster_gets_valid_schedules(seeds: range) -> None:
    for path in sorted([*BUNDLED.glob("*.yaml"), *BUNDLED.glob("lessons/*.yaml"), *BUNDLED.glob("incidents/*.yaml")]):
        document = read_document(path.read_text())
        if document["cluster"].get("topics"):
            assert all(make_plan(explored({**document, "duration": "40s"}, seed)).steps for seed in seeds), path


@pytest.mark.thorough
@pytest.mark.parametrize(("config", "timeout_ms"), [({}, 60_000), ({"transaction.timeout.ms": 5000}, 5000)])
def test_copier_is_suspended_for_longer_than_its_transaction_timeout(config, timeout_ms) -> None:
    document = {
        "lab": "v2",
        "name": "copy",
        "duration": "40s",
        "cluster": {"topics": {"in": {}, "out": {}}},
        "clients": {"copier": {"transact": "in", "to": "out", "config": config}},
    }
    steps = [step for seed in range(15) for step in explored(document, seed)["steps"]]
    held = [step for step in steps if step.get("hold") == "copier -> brokers"]
    assert held and all(timeout_ms <= int(step["for"].removesuffix("ms")) <= 1.5 * timeout_ms for step in held)
