"""The waits and unanswered records of a client count, unless it is lost with its machine."""

import pytest

from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation

SCENARIO = read_document("""
lab: v2
name: lost
duration: 4s
overtime: false
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {orders: {}}}
clients:
  shop: {produce: orders, rate: 10/s, instances: 2, config: {linger.ms: 400}}
  tail: {consume: orders, instances: 2}
steps:
  - {id: crash, at: 1150ms, kill: [shop-1, tail-1], lost: true}
expect:
  - {id: writes, finally: delay(shop) < 2s}
  - {id: reads, finally: delay(tail) < 2s}
  - {id: complete, finally: failed(shop) == 0}
  - {id: counted, finally: acked == sent}
""")


@pytest.mark.thorough
@pytest.mark.parametrize(("lost", "unexpected"), [("true", []), ("false", ["writes", "reads", "complete", "counted"])])
def test_killed_clients_break_limits_unless_they_are_lost(lost, unexpected):
    result = run_in_simulation(make_plan(SCENARIO, None, (f"steps/crash/lost={lost}",)), 1, "").result
    assert [check.id for check in result.checks if not check.is_as_expected] == unexpected


def test_client_that_returns_is_not_lost():
    with pytest.raises(ScenarioError, match="lost is for a kill without for"):
        make_plan(SCENARIO, None, ("steps/crash/for=1s",))
