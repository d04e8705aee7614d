"""Which schedules strike a service's retry and dead-letter topics, and how they are bound to it."""

import pytest

from fencepost.service.result import Profile
from fencepost.service.suite.catalogue import STANDARD_SUITE
from fencepost.service.suite.dependency_schedules import covers_error_path, dependency_schedules
from fencepost.service.suite.output_schedules import output_schedules
from fencepost.service.suite.quick import quick_names
from fencepost.service.suite.schedules import ServiceUnderTest, load_suite, select

pytestmark = pytest.mark.thorough

VERIFY = {"input": "orders", "output": ["invoices", "dead"], "via": ["retry"], "contract": {"dead-letter": ["dead"]}}
SERVICE = ServiceUnderTest("app", {"run": ["app"], "dependencies": {"db": "auto"}, "verify": VERIFY})


@pytest.fixture(scope="module")
def suite():
    schedules = load_suite()
    schedules += dependency_schedules(
        STANDARD_SUITE, ["db"], has_registry=False, sinks=["api"], error_topics=["retry", "dead"]
    )
    schedules += output_schedules(schedules, ["invoices", "retry"], ["dead"])
    return {schedule.name: schedule for schedule in schedules}


def test_each_dependency_and_topic_has_a_quick_leader_loss(suite):
    assert quick_names([schedule for schedule in suite.values() if schedule.verify.needs_weak_acks], {}) == [
        *(f"{name}-and-leader-loss-{topic}" for name in ("db", "api") for topic in ("retry", "dead")),
        "leader-loss-dead",
    ]


def test_service_without_such_a_topic_gets_no_leader_loss():
    schedules = dependency_schedules(STANDARD_SUITE, ["db"], has_registry=False)
    assert [schedule.name for schedule in schedules if "leader-loss" in schedule.name] == []


@pytest.mark.parametrize("topic", ["retry", "dead"])
def test_only_the_tested_topic_is_on_the_killed_broker(suite, topic):
    scenario = suite[f"db-and-leader-loss-{topic}"].bind(SERVICE, Profile())
    layouts = scenario["cluster"]["topics"]
    assert [name for name, layout in layouts.items() if "b2" in str(layout["replicas"])] == [topic]
    assert {replicas[0] for replicas in layouts[topic]["replicas"]} == {"b2"}
    assert scenario["clients"]["service"]["verify"]["needs-weak-acks"] == topic


@pytest.mark.parametrize(
    ("name", "written", "weak", "reason"),
    [
        ("db-and-leader-loss-dead", ("invoices",), (), ""),
        ("db-and-leader-loss-retry", ("invoices",), (), ""),
        ("db-and-leader-loss-dead", ("invoices", "dead"), ("dead",), ""),
        ("db-and-leader-loss-dead", ("invoices", "dead"), ("invoices",), ""),
        ("leader-loss-dead", ("invoices", "dead"), ("dead",), ""),
        ("leader-loss-dead", ("invoices", "dead"), (), "the service writes to dead with acks=all"),
        ("leader-loss-dead", ("invoices",), (), "no input of the baseline went to that dead-letter topic"),
    ],
)
def test_baseline_skips_a_leader_loss_by_the_acks_of_its_own_topic(suite, name, written, weak, reason):
    assert suite[name].skip_reason(SERVICE, Profile(written_topics=written, weak_outputs=weak)) == reason


def test_schedule_learns_which_topics_get_writes_without_a_fault(suite):
    scenario = suite["db-and-leader-loss-dead"].bind(SERVICE, Profile(written_topics=("dead",)))
    assert scenario["clients"]["service"]["verify"]["learned"]["written-topics"] == ["dead"]


@pytest.mark.parametrize("name", ["db-and-leader-loss-dead", "api-and-leader-loss-dead"])
def test_first_write_of_the_last_outage_is_not_replicated(suite, name):
    steps = suite[name].document["steps"]
    verbs = [verb for step in steps for verb in ("slow", "kill") if verb in step]
    assert verbs == ["kill", "slow", "kill", "kill"]


@pytest.mark.parametrize("original", ["db-and-leader-loss", "db-and-writes"])
def test_skip_of_an_original_covers_its_variants(suite, original):
    selected = {schedule.name for schedule in select(list(suite.values()), [], [], [original])}
    assert f"{original}-dead" in suite
    assert [name for name in selected if name.startswith(original)] == []


def test_leader_losses_do_not_change_the_numbers_of_variants_with_colliding_names():
    def names(error_topics):
        schedules = load_suite()
        schedules += dependency_schedules(STANDARD_SUITE, ["db"], has_registry=False, error_topics=error_topics)
        return [variant.name for variant in output_schedules(schedules, [], ["a.dead", "a_dead", "a-dead"])]

    variants = names(["a.dead", "a_dead"])
    assert variants == names([])
    assert len(set(variants)) == len(variants) == 9


def test_copy_without_the_leader_loss_files_keeps_its_variants(tmp_path):
    assert (covers_error_path(STANDARD_SUITE), covers_error_path(tmp_path)) == (True, False)
    variants = output_schedules(load_suite(), ["invoices"], ["dead"], covers_error_path=False)
    assert [each.name for each in variants] == ["write-errors-invoices", "write-errors-dead", "malformed-input-dead"]


def test_denial_of_any_topic_lasts_until_the_service_gives_up():
    variants = output_schedules(load_suite(), ["invoices"], ["dead"])
    denials = [each for each in variants if each.name.startswith("write-errors")]
    outages = [step["when"] for each in denials for step in each.document["steps"] if step["id"] == "outage"]
    assert outages == ["gave-up(service)"] * 2
