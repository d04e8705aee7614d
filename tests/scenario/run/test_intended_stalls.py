"""A stall that a scenario causes on purpose is a warning, unless the scenario checks `clients-recover`."""

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation

SCENARIO = """
lab: v1
name: case
duration: 3s
cluster: {{profile: fast, brokers: 1, controllers: 1, topics: {{t: {{replication-factor: 1, records: 4}}}}, {cluster}}}
clients: {{app: {{{client}}}}}
steps: [{steps}]
expect: [{expect}]
"""

STALLS = {
    "password": {
        "cluster": "security: sasl",
        "client": "produce: t, rate: 2/s, config: {retry.backoff.ms: 2000}",  # it retries for minutes
        "steps": "{id: lock, at: 500ms, password: {user: app}}, {id: reconnect, at: 1s, restart: b1}",
    },
    "max.poll.interval.ms": {
        "cluster": "config: {offsets.topic.num.partitions: 1, offsets.topic.replication.factor: 1}",
        "client": "consume: t, group: g, work: 2s, config: {max.poll.records: 4, max.poll.interval.ms: 3000}",
        "steps": "",
    },
    "lost acknowledged records": {
        "cluster": "",
        "client": "produce: t, rate: 5/s, config: {enable.idempotence: true}",
        "steps": "{id: dark, at: 1s, power-off: b1, for: 200ms}",
    },
}


def run(expect="", **parts):
    return run_in_simulation(make_plan(read_document(SCENARIO.format(expect=expect, **parts))), 1, "").result


def stall_warnings(result):
    return [text for text in result.warnings if not text.startswith("differs from Kafka")]


@pytest.mark.thorough_except(r"\[(?!password)")
@pytest.mark.parametrize("cause", STALLS)
def test_intended_stall_is_a_warning(cause):
    result = run(**STALLS[cause])
    assert result.verdict == "as-expected", result.checks
    (warning,) = stall_warnings(result)
    assert warning.startswith("app did not recover") and cause in warning


@pytest.mark.thorough
def test_intended_stall_violates_an_explicit_check():
    result = run("{id: recovers, finally: clients-recover}", **STALLS["password"])
    assert (result.verdict, stall_warnings(result)) == ("different", [])


GROUP = """
lab: v2
name: group
duration: {duration}
cluster: {{brokers: 1, controllers: 1, config: {{offsets.topic.num.partitions: 1}}, topics: {{t: {{records: 200}}}}}}
clients:
  w1: {{consume: t, group: g, work: {work}, config: {{auto.offset.reset: earliest, session.timeout.ms: {session_ms}}}}}
  w2: {{consume: t, group: g, starts: 5s}}
steps: [{steps}]
expect: [{{finally: clients-recover}}]
"""
LONG_REBALANCES = {
    "crash-loop": {"duration": "25s", "work": "1ms", "session_ms": 45_000, "steps": "{at: 4s, crash-loop: w1}"},
    "long-session": {"duration": "6s", "work": "1ms", "session_ms": 80_000, "steps": "{at: 4s, kill: w1}"},
    "slow-batch": {"duration": "6s", "work": "400ms", "session_ms": 45_000, "steps": ""},
}


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!long-session)")
@pytest.mark.parametrize("cause", LONG_REBALANCES)
def test_long_rebalance_is_no_stall(cause):
    result = run_in_simulation(make_plan(read_document(GROUP.format(**LONG_REBALANCES[cause]))), 1, "").result
    assert result.verdict == "as-expected", result.failed_checks
