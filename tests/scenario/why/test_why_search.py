"""The account's suspects are tested first, other settings share runs, and unlikely ones wait until nothing helps."""

from types import SimpleNamespace

import pytest

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account, Config, Link
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.planning.broker_session import (
    SHORT_SESSION_RISK,
)
from fencepost.scenario.study.pools import process_pool
from fencepost.scenario.why.changes import Change, can_combine
from fencepost.scenario.why.experiment import Experiment, Observed
from fencepost.scenario.why.findings import findings_of

pytestmark = pytest.mark.thorough

DOCUMENT = read_document("""
lab: v2
name: failover
duration: 20s
cluster:
  controllers: 1
  topics: {orders: {replication-factor: 3, config: {segment.ms: 1000}}}
clients:
  shop: {produce: orders}
  worker: {consume: orders, group: billing}
steps: [{id: crash, at: 1s, kill: b1}]
""")
WAIT = Figure("wait", "billing", "group")
SESSION = "with broker.session.timeout.ms=3000 and broker.heartbeat.interval.ms=750"
FETCH = "with max.partition.fetch.bytes=104857 for worker"
FAILOVER = Link(
    "broker-session", 1, "", 9, "b1", steps=("crash",), configs=(Config("broker.session.timeout.ms", "9000"),)
)


@pytest.fixture
def search(monkeypatch):
    """Run an experiment on a wait of 9 s. `effects` multiplies it if a scenario's text has a key's words."""

    def figures(wait_s, lost=0):
        harms = {WAIT: wait_s > 1, LOST: lost > 0}
        return Figures({LOST: lost, WAIT: wait_s}, frozenset(filter(harms.get, harms)))

    def findings(effects, part=FAILOVER, losing=(), overrides=(), **options):
        def observe(document, _seed):
            text = str(document).replace("'", "").replace("}", ",")
            wait_s = 9 if "crash" in text else 0.1
            for words, factor in effects.items():
                wait_s *= factor if words in text else 1
            return Observed(figures(wait_s, lost=sum(words in text for words in losing)))

        monkeypatch.setattr(process_pool, "_IS_IN_PROCESS", True)
        monkeypatch.setattr("fencepost.scenario.why.experiment.observe", observe)
        monkeypatch.setattr("fencepost.scenario.why.experiment.harm_of", lambda *_: figures(9))
        monkeypatch.setattr("fencepost.scenario.why.experiment.screenings", lambda *_: ())
        account = Account("", (part,), Harm("read-wait", ""), 9)
        result = SimpleNamespace(seed=1, checks=[], failed_checks=[], remarks=(), accounts=(account,))
        experiment = Experiment(make_plan(DOCUMENT, None, overrides), result, **options)
        experiment.run(1)
        return findings_of(experiment)

    return findings


def settings(findings):
    return [row.label for row in findings.changes if row.kind in ("setting", "remedy")]


SHORTER_SESSION = {"broker.session.timeout.ms: 3000": 0.4}
SMALLER_FETCH = {"max.partition.fetch.bytes: 104857,": 0.1}


def test_suspected_setting_is_confirmed_first(search):
    assert settings(search(SHORTER_SESSION, runs_max=10)) == [SESSION]


def test_setting_that_helps_at_only_one_moment_of_the_fault_is_not_listed(search):
    assert settings(search(SHORTER_SESSION | {"us, kill: b1": 2.5})) == []
    assert settings(search(SHORTER_SESSION | {"at: 2240000us": 2.5})) == [SESSION]


def test_answer_takes_at_most_half_of_the_runs(search):
    usual, exhaustive = search(SHORTER_SESSION), search(SHORTER_SESSION, is_exhaustive=True)
    assert [row.label for row in usual.changes] == [row.label for row in exhaustive.changes]
    assert 2 * usual.runs <= exhaustive.runs
    assert "--verbose" in str(usual.remarks) and "--verbose" not in str(exhaustive.remarks)


@pytest.mark.parametrize(("options", "seeds"), [({}, 2), ({"seeds": 4}, 4), ({"is_exhaustive": True}, 5)])
def test_suspected_step_needs_two_seeds(search, options, seeds):
    assert [(row.label, row.seeds) for row in search({}, **options).changes] == [("without step crash", seeds)]


def test_unsuspected_step_needs_every_seed(search):
    assert [row.seeds for row in search({}, Link("unexplained", 1, "", 9)).changes] == [5]


def test_unlikely_setting_is_tried_only_if_nothing_has_helped(search):
    both = SMALLER_FETCH | SHORTER_SESSION
    assert settings(search(SMALLER_FETCH)) == [FETCH]
    assert settings(search(both)) == [SESSION]
    assert settings(search(both, is_exhaustive=True)) == [FETCH, SESSION]
    assert settings(search(both, Link("backlog", 1, "", 9, "worker"))) == [FETCH, SESSION]


@pytest.mark.thorough
def test_shorter_broker_session_comes_last_and_does_not_end_the_search_if_there_are_several_controllers(search):
    effects = {"broker.session.timeout.ms: 3000": 0.2, "max.partition.fetch.bytes: 104857,": 0.5}
    (section,) = search(effects, overrides=("cluster/controllers=3",)).brief.remedies
    fetch, session = section.rows
    assert fetch.labels[0].startswith(FETCH) and session.labels[0].startswith(SESSION)
    assert f"trade-off: {SHORT_SESSION_RISK}" in session.remarks


def test_setting_that_loses_records_does_not_end_the_search(search):
    assert settings(search(SMALLER_FETCH | SHORTER_SESSION, losing=SHORTER_SESSION)) == [FETCH, SESSION]


def test_timer_that_never_expired_is_tried_for_a_suspected_client(search):
    effects = {"request.timeout.ms: 3000,": 0.5, "connections.max.idle.ms: 2000": 0.01}
    found = settings(search(effects, Link("request-timeout", 1, "", 9, "worker")))
    assert found[0] == "with connections.max.idle.ms=2000 for worker"


def test_harmful_setting_does_not_hide_a_helpful_one_in_the_same_run(search):
    assert settings(search({"group.instance.id": 0.5, "cooperative-sticky": 4})) == ["with static membership"]


def test_timer_that_decided_most_of_a_wait_is_shortened(search):
    part = Link("fetch-wait", 1, "", 9, "worker", configs=(Config("fetch.max.wait.ms", "500", "worker"),))
    assert settings(search({"fetch.max.wait.ms: 50": 0.1}, part)) == ["with fetch.max.wait.ms=50 for worker"]


def test_changes_of_one_config_do_not_share_a_run():
    of_brokers = Change("remedy", "", {"cluster": {"config": {"min.insync.replicas": 2}}})
    of_topic = Change("remedy", "", {"cluster": {"topics": {"orders": {"config": {"min.insync.replicas": 1}}}}})
    of_client = Change("remedy", "", {"clients": {"shop": {"acks": 1}}})
    assert can_combine([of_brokers, of_client], DOCUMENT)
    assert not can_combine([of_brokers, of_topic], DOCUMENT)
