"""`faults=` finds a failure without a named fault, shrinks it, and never passes a test whose faults hit nothing."""

import re
from ast import literal_eval
from random import Random

import pytest
from tests.testing.inner_pytest import run_pytest
from tests.testing.small_producer import SMALL, produce
from tests.testing.unguided_bugs import simulated_test

from fencepost import CheckFailed, Inconclusive, simulated
from fencepost.scenario.explore.application_faults import KINDS, MOMENTS, ApplicationFaultGenerator, Machine
from fencepost.testing.random_faults import shrinking
from fencepost.testing.random_faults.argument import faults_text, read_faults
from fencepost.testing.random_faults.error_faults import ErrorFaults

pytestmark = pytest.mark.filterwarnings("ignore::fencepost.PartialPass")


def billing_machine(can_crash=True):
    return Machine("billing", can_crash, ["invoices-0"], ["orders-0"], ["billing"], ["group:billing"], "billing-writer")


def drawn(kinds=(), *, can_crash=True, has_spare_broker=True):
    generator = ApplicationFaultGenerator(Random(1), kinds)
    machine = billing_machine(can_crash)
    return [
        fault
        for number in range(1, 60)
        for moment in MOMENTS
        for fault in generator.faults(machine, moment, number, has_spare_broker=has_spare_broker)
    ]


def targets(faults):
    return {fault.step[fault.verb] for fault in faults if fault.verb != "partition"}


@pytest.mark.thorough
def test_drawn_faults_are_read_back_from_their_text():
    faults = drawn()
    assert {fault.verb for fault in faults} == set(KINDS[5:])
    assert read_faults(literal_eval(faults_text(faults).removeprefix("faults="))).listed == tuple(faults)


@pytest.mark.parametrize("verb", KINDS[5:])
def test_list_restricts_the_verbs(verb):
    assert {fault.verb for fault in drawn([verb])} == {verb}


def test_list_restricts_the_targets():
    assert targets(drawn(["clients"])) == {"billing"}
    assert targets(drawn(["coordinators", "kill"])) == {"coordinator(group:billing)"}


def test_lost_responses_spare_the_producer_that_feeds_the_test():
    writes = [fault.step for fault in drawn(["lose-reply"]) if fault.step["apis"] == ["Produce"]]
    assert {tuple(step["clients"]) for step in writes} == {("billing-writer",)}


def test_retriable_errors_of_writes_apply_to_any_acks():
    writes = [fault.step for fault in drawn() if fault.verb == "fail" and fault.step["apis"] == ["Produce"]]
    assert {step["error"] for step in writes} == {"NOT_LEADER_OR_FOLLOWER"}


@pytest.mark.parametrize(
    ("moments", "error"),
    [
        (["rebalance", "before-commit"], "REBALANCE_IN_PROGRESS"),
        (["before-commit"], "GROUP_AUTHORIZATION_FAILED"),
        (["rebalance", "transaction"], "GROUP_AUTHORIZATION_FAILED"),
    ],
)
def test_only_a_members_plain_commit_fails_with_a_rebalance(moments, error):
    errors = ErrorFaults(Random(1), read_faults("random"), {})
    steps = [errors.step_for("billing", moment, ("", "")) for moment in moments * 12]
    assert [step["error"] for step in steps if step] == [error]


def test_own_machine_and_a_broker_without_a_spare_stay_up():
    assert "billing" not in targets(drawn(can_crash=False))
    assert targets(drawn(["kill", "stop", "pause", "isolate"], has_spare_broker=False)) == {"billing"}


@pytest.mark.parametrize(
    ("faults", "message"),
    [
        ("randon", 'Write "random", a list of kinds (clients, brokers, coordinators, links, requests, kill'),
        (["kil"], "a list of kinds"),
        ([], "a list of kinds"),
        (True, "a list of kinds"),
        (["kill", {"kill": "b1"}], "a list of kinds"),
        (["links", "kill"], "kill is no fault of links. Those are: hold, slow"),
        ([{"kill": "b1"}], "The events are rebalance, poll"),
        ([{"kill": "b1", "on": "commit 0 of billing"}], "The events are"),
        ([{"kil": "b1", "on": "commit 1 of billing"}], "it has no verb"),
        ([{"kill": "b1", "for": "soon", "on": "commit 1 of billing"}], "soon"),
    ],
)
def test_wrong_value_names_the_valid_ones(faults, message):
    with pytest.raises(ValueError, match=re.escape(message)):
        simulated(faults=faults)


@pytest.mark.thorough
def test_failure_is_shrunk_to_faults_that_repeat_it_and_that_the_fix_survives():
    name = "commits_when_it_is_cancelled"
    with pytest.raises(CheckFailed) as found:
        simulated_test(name, False, ["clients"], brokers=1, **SMALL)()
    notes = "\n".join(found.value.__notes__)
    assert "History of" in str(found.value)
    seed = int(re.search(r"FENCEPOST_SEED=(\d+)", notes)[1])
    faults = literal_eval(re.search(r"faults=(\[.*)", notes)[1])
    assert [fault.get("stop") for fault in faults] == ["billing"]
    with pytest.raises(CheckFailed) as again:
        simulated_test(name, False, faults, brokers=1, **SMALL)(fencepost_seed=seed)
    assert again.value.result["checks"] == found.value.result["checks"]
    simulated_test(name, True, faults, brokers=1, seeds=1, **SMALL)()


@pytest.mark.extended
@pytest.mark.parametrize("name", ["commits_the_whole_poll", "commits_offsets_after_the_transaction"])
def test_correct_application_passes(name):
    simulated_test(name, True, seeds=5, **SMALL)()


@pytest.mark.extended
def test_timer_that_commits_unfinished_work_is_found_with_the_tests_own_input(monkeypatch):
    monkeypatch.setattr(shrinking, "_TRIES_MAX", 0)  # only the first failure matters here
    name, seed = "commits_unfinished_offsets_on_a_timer", 9  # any of the 40 default seeds that fails will do
    with pytest.raises(CheckFailed, match="although their output was not stored"):
        simulated_test(name, False, **SMALL)(fencepost_seed=seed)
    simulated_test(name, True, **SMALL)(fencepost_seed=seed)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "faults",
    [
        ["clients"],
        [{"kill": "b1", "on": "send 99 of app"}],
        [{"kill": "b1", "on": "send 1 of app"}, {"hold": "app -> brokers", "apis": ["EndTxn"], "on": "send 2 of app"}],
    ],
)
def test_faults_that_hit_nothing_are_inconclusive(faults):
    with pytest.raises(Inconclusive, match=r"hit (nothing|anything)"):
        simulated(topics={"orders": 1}, seeds=1, faults=faults)(produce)()


@pytest.mark.thorough
def test_listed_fault_with_an_unknown_target_fails_the_test():
    with pytest.raises(ValueError, match="b9"):
        simulated(topics={"orders": 1}, seeds=1, faults=[{"kill": "b9", "on": "send 1 of app"}])(produce)()


@pytest.mark.thorough
def test_failure_that_needs_no_fault_says_so():
    @simulated(topics={"orders": 1}, faults=["requests"])
    async def test(sim):
        await produce(sim)
        raise KeyError

    notes = []
    for seed in range(1, 5):
        with pytest.raises(KeyError) as found:
            test(fencepost_seed=seed)
        notes += found.value.__notes__
    assert any("again without faults" in note for note in notes)
    assert not any("faults=[" in note for note in notes)


@pytest.mark.thorough
def test_shrinking_does_not_accept_another_failure_of_the_same_type():
    @simulated(topics={"orders": 1}, faults=["requests"], **SMALL)
    async def test(sim):
        await produce(sim)
        runs.append(sim)
        assert len(runs) > 1, "the first run's failure"
        raise AssertionError("another failure")

    runs = []
    with pytest.raises(AssertionError, match="the first run's failure") as found:
        test(fencepost_seed=1)
    assert len(runs) > 1, "it must have been shrunk"
    assert any("The failure needs" in note for note in found.value.__notes__)


PYTEST = """
import sys

import pytest
from aiokafka import AIOKafkaProducer

import fencepost


@pytest.mark.parametrize("sends", [0, 3])
@fencepost.simulated(topics={"orders": 1}, seeds=2, faults=[{"kill": "b1", "on": "send 2 of app"}])
async def test_shop(sim, sends):
    assert "_pytest" not in type(sys.modules[type(sim).__module__].__loader__).__module__
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, enable_idempotence=True) as producer:
        for _ in range(sends):
            await producer.send_and_wait("orders", b"tea")
"""


@pytest.mark.extended
def test_pytest_counts_the_hits_of_each_case_and_rewrites_no_module_of_fencepost(tmp_path):
    (tmp_path / "test_shop.py").write_text(PYTEST)
    output = run_pytest(tmp_path).stdout
    assert "1 failed, 3 passed" in output and "Inconclusive" in output, output
    assert "test_shop[0]: 0 of 0 faults hit in 2 seeds" in output, output
    assert "test_shop[3]: 2 of 2 faults hit in 2 seeds: kill 2 of 2" in output, output
