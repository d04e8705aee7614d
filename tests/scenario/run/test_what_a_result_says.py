"""A result says what the run knows about exits, stalls, blocked sends and aborts, and nothing that is not so."""

from __future__ import annotations

import pytest
from tests.scenario.run.result_runs import HEADER, run

from fencepost.analysis.report import terminal_text
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.run.backends.launch import run_in
from fencepost.scenario.run.phases.stalls import ReceivedError, Stall, intended_cause


@pytest.mark.thorough
def test_broker_that_exits_is_named_with_its_reason_and_a_killed_one_is_not():
    text = """
steps:
  - {id: off, at: 1s, kill: "b1, b2", for: 1s}
  - {id: cut, at: 1500ms, isolate: b1}
"""
    (exit_,) = run(text, "cluster/config/initial.broker.registration.timeout.ms=3500").obstacles
    assert exit_.startswith("b1 exited: broker 1 could not register within initial.broker.registration.timeout.ms")


@pytest.mark.thorough
def test_stalled_client_is_shown_with_its_last_repeated_error():
    text = "clients: {billing: {consume: orders, group: billing}}"
    result = run(text, "cluster/config/offsets.topic.replication.factor=4", "duration=1s")
    (check,) = (one for one in result.checks if one.id == "clients-recover")
    assert "its last repeated error was COORDINATOR_NOT_AVAILABLE from FindCoordinator" in check.violations[0]
    assert "was never created: offsets.topic.replication.factor=4, with 3 brokers" in result.obstacles[0]


@pytest.mark.thorough
@pytest.mark.parametrize("backend", ["sim", pytest.param("local", marks=pytest.mark.live)])
def test_real_processes_name_the_keys_that_only_the_simulator_has(backend):
    stated = {"network/latency": "1ms", "network/jitter": "1ms", "storage/writeback": "5s", "iteration-time": "1ms"}
    stated = {f"cluster/{key}": value for key, value in stated.items()} | {"timer-phases": "varied"}
    overrides = ("duration=1s", "cluster/profile=steady", *(f"{key}={value}" for key, value in stated.items()))
    result = run_in(backend, make_plan(read_document(HEADER), None, overrides), 1, "").result
    ignored = [warning.partition(" is ignored")[0] for warning in result.warnings if " is ignored" in warning]
    assert ignored == ([] if backend == "sim" else list(stated))


def test_lockout_excuses_only_a_client_that_was_denied():
    client = Client(produce="orders")
    denied = Stall("shop", [ReceivedError("TOPIC_AUTHORIZATION_FAILED", "Produce", 1.0)], has_consumed=False)
    stuck = Stall("shop", [ReceivedError("NOT_ENOUGH_REPLICAS", "Produce", 1.0)], has_consumed=False)
    assert intended_cause(denied, client, ["shop"], ())
    assert not intended_cause(stuck, client, ["shop"], ())


@pytest.mark.thorough
def test_send_that_blocks_is_reported_with_the_time_that_it_blocked():
    text = """
clients: {shop: {produce: orders, rate: 5/s, starts: 1s, config: {max.block.ms: 2000}}}
steps: [{id: cut, at: 500ms, isolate: shop}]
"""
    sentences = [one.sentence for one in run(text, "duration=10s").given_up]
    assert sentences
    assert all("send blocked for 2.0 s" in one for one in sentences)


JOB = """
clients:
  job: {produce: orders, rate: 5/s, transactional-id: job, transaction: 1s, abort-every: 2}
  sink: {consume: orders, config: {auto.offset.reset: earliest}}
"""


@pytest.mark.thorough
def test_deliberate_abort_is_not_an_error():
    text = terminal_text(result := run(JOB))
    assert "in transactions that it aborted on purpose" in text
    assert "job aborts its transaction" in [entry.text for entry in result.history.entries]
    assert "error" not in text
    assert "gave up" not in text


@pytest.mark.thorough
def test_records_of_an_open_transaction_are_not_waiting_for_a_response():
    result = run(JOB + "steps: [{id: crash, at: 2900ms, kill: job, for: 1s}]")
    (killed,) = (one for one in result.given_up if one.error == "killed")
    assert "in a transaction that was still open when it was killed at 2.9s" in killed.sentence


@pytest.mark.thorough
def test_single_replica_recovers_from_a_rolling_restart_but_not_from_a_lasting_stop():
    text = "clients: {shop: {produce: orders, rate: 5/s}}\nsteps: [{id: s, at: 1s, STEP}]"
    single = "cluster/topics/orders/replication-factor=1", "duration=12s"
    (rolled,) = run(text.replace("STEP", "rolling-restart: brokers, up: 1s, down: 1s"), *single).topics
    (stopped,) = run(text.replace("STEP", "stop: brokers, for: 2s"), *single).topics
    assert (rolled.writable, rolled.unwritable_until_healed, rolled.unreadable_until_healed) == (False, False, False)
    (restarted,) = run(text.replace("STEP", "restart: leader(orders-0)"), *single).topics
    assert (restarted.writable, restarted.unwritable_until_healed) == (False, False)
    assert (stopped.unwritable_until_healed, stopped.unreadable_until_healed) == (True, True)


def test_normal_step_of_joining_does_not_hide_the_error_of_a_stalled_client():
    joins = [ReceivedError("MEMBER_ID_REQUIRED", "JoinGroup", 3.0)] * 2
    commits = [ReceivedError("UNKNOWN_MEMBER_ID", "OffsetCommit", 2.0)] * 2
    assert Stall("billing", joins, False).describe("stuck") == "stuck"
    assert "UNKNOWN_MEMBER_ID from OffsetCommit" in Stall("billing", [*commits, *joins], False).describe("stuck")
