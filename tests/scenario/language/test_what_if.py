"""The expected outcomes of a scenario with `what-if: true`."""

from pathlib import Path

import pytest

from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.language.planning.what_if import without_expected_failures
from fencepost.scenario.library import scenario_file

pytestmark = pytest.mark.thorough


def document_of(name):
    return read_document(scenario_file(Path(name)).read_text())


def plan_of(name, variant=None):
    return make_plan(document_of(name), variant, ("what-if=true",))


@pytest.mark.parametrize(
    ("name", "variant", "expected"),
    [
        ("demo", "acks-1", {"durable": "holds", "failover": "holds"}),
        ("poison-record", None, {"gets-past-it": "holds", "worker-recovers": "holds", "metric": "any"}),
        ("poison-record", "fix", {"gets-past-it": "holds", "worker-recovers": "holds", "metric": "any"}),
    ],
)
def test_goals_must_hold_and_symptoms_need_not(name, variant, expected):
    plan = plan_of(name, variant)
    saved = make_plan(resolved_document(plan, 1))
    for checks in (plan.checks, saved.checks):
        assert {check.id: check.expected for check in checks} == expected


@pytest.mark.extended_except(r"\[(?!group-without-read)")
@pytest.mark.parametrize(
    ("name", "change", "verdict"),
    [
        ("retry-storm", "cluster/config/log.retention.hours=100", "different"),
        ("retry-storm", "cluster/config/num.io.threads=16", "as-expected"),
        ("group-without-read", "cluster/config/log.retention.hours=100", "different"),
    ],
)
def test_changed_lesson_passes_only_if_its_problem_is_gone(name, change, verdict):
    plan = make_plan(document_of(name), None, (change, "what-if=true"))
    assert run_in_simulation(plan, 1, "", is_hashing=False).result.verdict == verdict


def passes_after_useless_change(document, variant):
    """Such a change leaves each check with the outcome that the author stated."""
    stated = make_plan(document, variant)
    required = without_expected_failures(stated).checks
    return all(
        after.expected in ("any", before.expected) for before, after in zip(stated.checks, required, strict=True)
    )


def test_lesson_with_a_problem_fails_until_one_of_its_variants_cures_it():
    failing, incurable = set(), set()
    for path in scenario_file(Path("retry-storm")).parent.glob("*.yaml"):
        document, number = read_document(path.read_text()), int(path.name[:2])
        if not passes_after_useless_change(document, None):
            failing.add(number)
            if not any(passes_after_useless_change(document, variant) for variant in document["variants"]):
                incurable.add(number)
    assert failing == {3, 4, 5, 7, *range(9, 20), 21, 22, *range(24, 28), 34, 35, 36, 40, 41, 43, 45, 54}
    assert incurable == {9, 11}  # an unclean election loses records, with or without their variants


def test_saved_run_of_a_lesson_has_the_same_requirements():
    saved = resolved_document(make_plan(document_of("retry-storm")), 1)
    expected = {check.id: check.expected for check in make_plan(saved, None, ("what-if=true",)).checks}
    assert expected == {"recovers": "holds", "busy": "any", "queue-time": "any"}


def test_observation_of_a_lesson_may_have_any_outcome():
    expected = {(check.kind, check.statement): check.expected for check in plan_of("high-watermark").checks}
    assert expected["never", "hw(orders-0) == leo(orders-0)"] == "any"


def test_only_listed_checks_may_have_any_outcome():
    checks = [{"id": name, "sometimes": "acked > 0", "verdict": "violated"} for name in ("goal", "seen")]
    document = {"lab": "v2", "name": "own", "what-if": True, "expect": checks, "observations": ["seen"]}
    assert [check.expected for check in make_plan(document).checks] == ["holds", "any"]
    assert make_plan(document, None, ("expect/seen=null",)).document["observations"] == []
    with pytest.raises(ScenarioError, match="observations: unknown check 'sen'; did you mean"):
        make_plan(document | {"observations": ["sen"]})


def test_every_incident_lists_its_metric_as_an_observation():
    for path in scenario_file(Path("poison-record")).parent.glob("*.yaml"):
        scenario = make_plan(read_document(path.read_text())).scenario
        assert scenario.observations == [check.id for check in scenario.expect if check.id == "metric"]


def test_run_keeps_the_timer_phases_of_the_original():
    assert not plan_of("demo", "acks-1").varies_phases(2)
    assert plan_of("demo").varies_phases(2)
    assert plan_of("flapping-isr").varies_phases(2)
