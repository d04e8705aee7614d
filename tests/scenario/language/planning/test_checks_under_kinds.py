"""`under` applies a check to some kinds of failure, and `no-failure` is a further one."""

import pytest

from fencepost.scenario import ScenarioError, make_all_plans, make_plan, read_document
from fencepost.scenario.language.document import patched
from fencepost.scenario.language.planning.broker_targets import any_broker
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.study.study import StudyRequest, cases_of

DESIGN = read_document("""
lab: v2
name: two-limits
cluster: {controllers: 1, topics: {orders: {replicas: [[b1, b2, b3]]}}}
clients: {shop: {produce: orders, rate: 2/s}}
failures: [broker-pause, controller-crash]
expect:
  - {id: everyday, finally: delay(shop) < 1s, under: [no-failure, controller-crash]}
  - {id: always, finally: delay(shop) < 30s}
""")


def checks_by_variant(document):
    return {plan.variant: [check.id for check in plan.checks] for plan in make_all_plans(document)[1:]}


def test_check_applies_under_its_kinds_only_and_one_without_under_applies_to_every_row():
    assert checks_by_variant(DESIGN | {"variants": {"own": {"patch": {"seed": 2}}}}) == {
        "no-failure": ["everyday", "always"],
        "broker-pause-b1": ["always"],
        "broker-pause-b2": ["always"],
        "broker-pause-b3": ["always"],
        "controller-crash": ["everyday", "always"],
        "own": ["always"],
    }


def test_no_failure_runs_only_if_a_check_names_it():
    assert "no-failure" not in checks_by_variant(patched(DESIGN, {"expect": {"everyday": {"under": "broker-pause"}}}))


def test_no_failure_omits_what_refers_to_the_failure():
    document = patched(DESIGN, {"expect": {"late": {"always": "delay(shop) < 9s", "between": ["failure", "end"]}}})
    plan = make_plan(document | {"steps": [{"after": "failure + 1s", "restart": "b3"}]}, "no-failure")
    assert (plan.steps, plan.changes, [check.id for check in plan.checks]) == ((), (), ["everyday", "always"])


@pytest.mark.parametrize("variant", [None, "no-failure", "controller-crash"])
def test_saved_run_has_the_same_checks_without_under(variant):
    plan = make_plan(DESIGN, variant)
    assert [check.id for check in make_plan(resolved_document(plan, 1)).checks] == [check.id for check in plan.checks]


@pytest.mark.parametrize(
    ("check", "failures", "problem"),
    [
        ({}, None, "check everyday has `under`, which needs `failures`"),
        ({}, ["broker-pause"], "expect/everyday/under: controller-crash is not tried: add it to `failures`"),
        ({"under": ["deploy"]}, "all", "deploy is not tried, because no client is in a group"),
        ({"under": ["depoly"]}, "all", "did you mean deploy?"),
        ({"under": []}, "all", "write a list of kinds"),
        ({"finally": None, "always": "acked > 0", "between": ["failure", "end"]}, "all", "no-failure has no step"),
    ],
)
def test_mistake_is_rejected_with_its_remedy(check, failures, problem):
    with pytest.raises(ScenarioError) as raised:
        make_plan(patched(DESIGN, {"failures": failures, "expect": {"everyday": check}}))
    assert problem in str(raised.value)


def test_kinds_without_any_check_are_known():
    assert cases_of(StudyRequest(document=DESIGN, find_brokers=lambda _: any_broker)).failures.unchecked_kinds == []
    only_everyday = patched(DESIGN, {"expect": {"always": None}})
    assert cases_of(
        StudyRequest(document=only_everyday, find_brokers=lambda _: any_broker)
    ).failures.unchecked_kinds == ["broker-pause"]
