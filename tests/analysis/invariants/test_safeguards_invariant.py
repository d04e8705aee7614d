"""A loss that the safeguards promise to prevent is a bug. Any other loss stays permitted."""

import pytest
from tests.mutants.recovery_mutants import trimmed_log_has_no_epoch, wait_only_after_a_heartbeat

from fencepost.analysis.report import terminal_text
from fencepost.base.config.configs import SAFEGUARDS
from fencepost.scenario import make_plan, run_in
from fencepost.server.controller import recovery

pytestmark = pytest.mark.thorough

NAME = "safeguards-keep-records"


def run(intact_returns_ms, *, steps=(), config=(), cluster=(), expect=()):
    """Only b2 keeps all records. The last leader returns empty at 7 s, so the election waits until 8.8 s."""
    document = {
        "lab": "v2",
        "name": "promise",
        "duration": "10s",
        "cluster": {
            "controllers": 1,
            "profile": "fast",
            "config": {SAFEGUARDS: True, **dict(config)},
            "topics": {"orders": {"replicas": [["b1", "b2", "b3"]]}},
            **dict(cluster),
        },
        "steps": [
            {"at": "100ms", "produce": {"topic": "orders", "count": 2}},
            {"at": "500ms", "stop": "b3", "for": "6s"},
            {"at": "1s", "produce": {"topic": "orders", "count": 3}},
            {"at": "3s", "stop": "b2", "for": f"{intact_returns_ms - 3000}ms"},
            {"at": "4s", "wipe": "b1", "for": "3s"},
            *steps,
        ],
        "expect": [*expect],
    }
    return run_in("sim", make_plan(document), 1, "").result


def is_violated(result):
    return any(one.startswith(NAME) for check in result.checks for one in check.violations)


def assert_is_bug(result):
    assert is_violated(result), terminal_text(result)
    assert {one.permitted for one in result.anomalies} == {False}


def assert_is_permitted(result):
    assert result.verdict == "as-expected", terminal_text(result)
    assert {one.permitted for one in result.anomalies} == {True}


@pytest.mark.parametrize("returns_ms", [7020, 8750])
def test_election_that_does_not_wait_is_a_bug(returns_ms, monkeypatch):
    kept = run(returns_ms)
    assert (kept.verdict, kept.anomalies) == ("as-expected", ())
    wait_only_after_a_heartbeat(monkeypatch)
    assert_is_bug(run(returns_ms))


def test_election_of_a_shorter_log_is_a_bug(monkeypatch):
    monkeypatch.setattr(recovery, "_most_complete", lambda partition, _logs: partition.last_known_elr[0])
    assert_is_bug(run(5000))


def test_one_wiped_voter_of_three_is_no_excuse(monkeypatch):
    wait_only_after_a_heartbeat(monkeypatch)
    assert_is_bug(run(8000, cluster={"controllers": 3}, steps=[{"at": "2s", "wipe": "c2", "for": "100ms"}]))


def test_reuse_of_trimmed_offsets_is_a_bug(monkeypatch):
    trimmed_log_has_no_epoch(monkeypatch)
    assert is_violated(run(6000, steps=[{"at": "2s", "delete-records": {"partition": "orders-0"}}]))


OUTSIDE_THE_PROMISE = {
    "late replica": (9200, {}),
    "no safeguards": (8000, {"config": {SAFEGUARDS: False}}),
    "no ELR": (8000, {"cluster": {"features": {"eligible.leader.replicas.version": 0}}}),
    "unclean elections": (8000, {"config": {"unclean.leader.election.enable": True}}),
    "operator": (8000, {"steps": [{"at": "7500ms", "elect": {"unclean": "orders-0"}}]}),
    "replica cannot register": (8000, {"steps": [{"at": "7s", "isolate": "b2"}]}),
    "replica fails again": (4500, {"steps": [{"at": "5500ms", "kill": "b2"}]}),
    "no copy": (4500, {"steps": [{"at": "6s", "wipe": "b2", "for": "1s"}]}),
}


@pytest.mark.parametrize("name", OUTSIDE_THE_PROMISE)
def test_loss_outside_the_promise_is_permitted(name):
    returns_ms, options = OUTSIDE_THE_PROMISE[name]
    assert_is_permitted(run(returns_ms, **options))


@pytest.mark.parametrize("kind", ["always", "finally"])
@pytest.mark.parametrize(("safeguards", "outcome"), [(True, "violated"), (False, "unknown")])
def test_named_check_fails_with_the_safeguards_and_has_no_evidence_without(kind, safeguards, outcome, monkeypatch):
    wait_only_after_a_heartbeat(monkeypatch)
    result = run(8000, config={SAFEGUARDS: safeguards}, expect=[{"id": "promise", kind: NAME}])
    assert [check.outcome for check in result.checks if check.id == "promise"] == [outcome]
