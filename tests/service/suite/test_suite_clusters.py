"""Where a suite puts its topics, and how it finds, fetches and names a release of Apache Kafka."""

import subprocess
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.targets.kafka import distribution
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.service.result import Profile, ServiceResult
from fencepost.service.suite.options import on_kafka
from fencepost.service.suite.output_schedules import output_schedules
from fencepost.service.suite.report import ScheduleOutcome, SuiteReport
from fencepost.service.suite.schedules import ServiceUnderTest, load_suite, select

SERVICE = ServiceUnderTest("app", {"run": ["app"], "verify": {"input": "in", "output": ["a", "b", "c"]}})
ON_KAFKA = replace(SERVICE, kafka=distribution.KafkaDistribution(Path("libs"), "java"))


@pytest.fixture(scope="module")
def suite():
    return {schedule.name: schedule for schedule in load_suite()}


@pytest.mark.parametrize(
    ("profile", "stalled"),
    [
        (Profile(), ["a-0"]),
        (Profile(unused_outputs=("a",)), ["b-0"]),
        (Profile(weak_outputs=("b", "c")), ["b-0", "c-0"]),
        (Profile(weak_outputs=("a",)), ["a-0", "a-1"]),
        (Profile(weak_outputs=("c",), contract={"expect": {"a": 1}}), ["a-0", "c-0"]),
        (Profile(contract={"expect": {"b": 1}}), ["b-0"]),
    ],
)
def test_leader_loss_stalls_the_writes_that_can_be_lost_and_none_that_would_block_them(suite, profile, stalled):
    document = suite["leader-loss"].bind(replace(SERVICE, topics={"a": 2}), profile)
    topics = document["cluster"]["topics"]
    led = [f"{name}-{at}" for name in topics for at, each in enumerate(topics[name]["replicas"]) if each[0] == "b2"]
    assert led == stalled
    assert f"lag({stalled[0]}) > 0" in [step.when.text for step in make_plan(document).steps if step.when]


def test_leader_loss_moves_unnamed_topics_with_acks_all_before_the_stall(suite):
    profile = Profile(replicated_topics={"a": 1, "retry": 2, "output": 1, "weak": 1}, weak_outputs=("weak",))
    document = suite["leader-loss"].bind(SERVICE, profile)
    moves = [step["reassign"] for step in document["steps"] if "reassign" in step]
    assert moves == [{"partition": name, "to": ["b1", "b3"]} for name in ("output-0", "retry-0", "retry-1")]
    assert "retry" not in document["cluster"]["topics"]
    steps = {step.id: step for step in make_plan(document).steps}
    assert steps[steps["spare-1"].after.step].when.text == "leo(a-0) > 0"
    assert steps[steps["stall"].after.step].after.step == "spare-3"
    assert not suite["leader-loss"].kafka_obstacle(ON_KAFKA, profile)


@pytest.mark.parametrize(("name", "topic"), [("leader-loss", "b"), ("sigkill-after-write", "retry")])
def test_named_topics_and_other_schedules_get_no_moves(suite, name, topic):
    assert suite[name].bind(SERVICE, Profile(replicated_topics={topic: 1})) == suite[name].bind(SERVICE, Profile())


@pytest.mark.parametrize(
    ("partition", "is_optional", "error"), [("retry-0", False, "unknown topic"), ("a-9", True, "there is no a-9")]
)
def test_move_of_an_unknown_partition_is_rejected_if_required_or_in_a_known_topic(suite, partition, is_optional, error):
    document = suite["leader-loss"].bind(SERVICE)
    document["steps"].append({"at": "1s", "reassign": {"partition": partition, "to": ["b1"]}, "optional": is_optional})
    with pytest.raises(ScenarioError, match=error):
        make_plan(document)


def test_each_of_several_outputs_has_a_schedule_that_rejects_only_its_writes(suite):
    standard, profile = list(suite.values()), Profile(capabilities=("output",), contract={"expect": {"a": 1, "b": 1}})
    variants = output_schedules(standard, ["a", "b", "c"])
    skipped = [variant.name for variant in variants if variant.skip_reason(SERVICE, profile)]
    assert skipped == ["sigkill-writing-c", "write-errors-c"]
    assert variants[2].skip_reason(SERVICE, replace(profile, contract={**profile.contract, "dead-letter": "c"}))
    document = make_plan(variants[1].bind(SERVICE, profile)).document
    assert [name for name, topic in document["cluster"]["topics"].items() if topic["replicas"][0][0] == "b2"] == ["b"]
    for variant in (variants[1], variants[4]):
        assert [step["topics"] for step in variant.bind(SERVICE, profile)["steps"] if "fail" in step] == [["b"]]
    selected = select([*standard, *variants], [], [], ["sigkill-writing", "write-errors"])
    assert len(selected) == len(select(standard, [], [], [])) - 2
    for variant in output_schedules(standard, ["_a.", "-", "x" * 249]):
        assert make_plan(variant.bind(SERVICE)).scenario.name == variant.name
    assert len({each.name for each in output_schedules(standard, ["A.b", "a_b"])}) == 4


def test_single_topic_gets_an_error_that_is_not_retried(suite):
    variants = output_schedules(list(suite.values()), ["a"])
    assert [variant.name for variant in variants] == ["write-errors-a"]


@pytest.mark.parametrize(("written", "is_skipped"), [(("a",), True), (("a", "c"), False)])
def test_dead_letter_topic_fails_if_the_baseline_wrote_to_it(suite, written, is_skipped):
    (variant,) = output_schedules([suite["write-errors"]], [], ["c"])
    profile = Profile(contract={"expect": {"a": 1}, "dead-letter": "c"}, written_topics=written)
    assert not variant.is_on_request
    assert bool(variant.skip_reason(SERVICE, profile)) == is_skipped


def test_retry_topic_that_the_baseline_left_empty_is_no_target_of_write_faults(suite):
    verify = {"input": "in", "output": ["a"], "via": ["retry"], "results": ["rows"]}
    service = replace(SERVICE, client={"run": ["app"], "verify": verify})
    profile = Profile(capabilities=("output",), contract={"expect": {"a": 1}}, unused_outputs=("retry",))
    (variant,) = output_schedules([suite["write-errors"]], ["retry"])
    assert variant.skip_reason(service, profile)
    assert suite["lost-responses"].bind(service, profile)["steps"][-1]["lose-reply"] == "leader(a-0)"


def test_dead_letter_topic_fails_during_malformed_input_on_request(suite):
    standard = list(suite.values())
    (variant,) = (each for each in output_schedules(standard, ["a"], ["c"]) if each.name == "malformed-input-c")
    assert variant not in select([*standard, variant], [], [], [])
    assert variant in select([*standard, variant], [], ["malformed-input"], [])
    profile = Profile(capabilities=("input", "input-topic"), contract={"expect": {"a": 1}}, unused_outputs=("c",))
    assert variant.skip_reason(SERVICE, profile) == ""
    steps = make_plan(variant.bind(SERVICE, profile)).document["steps"]
    assert [step["topics"] for step in steps if "fail" in step] == [["c"]]


@pytest.mark.thorough
@pytest.mark.parametrize(("is_new_protocol", "skipped"), [(False, []), (True, ["second-instance", "long-pause"])])
def test_standard_schedules_run_on_kafka(suite, is_new_protocol, skipped):
    profile = Profile(uses_consumer_protocol=is_new_protocol)
    assert [name for name, schedule in suite.items() if schedule.kafka_obstacle(ON_KAFKA, profile)] == skipped


def test_schedule_that_kafka_cannot_run_is_skipped_with_its_reason(suite):
    steps = [{"id": "dark", "at": "1s", "power-off": "b1"}]
    schedule = replace(suite["baseline"], document=suite["baseline"].document | {"steps": steps})
    assert schedule.skip_reason(SERVICE, Profile()) == ""
    assert "does not report what it has synced" in schedule.skip_reason(ON_KAFKA, Profile())


def test_result_names_the_release(suite):
    outcomes = [ScheduleOutcome("baseline", "", ServiceResult())]
    report = SuiteReport("app", suite["baseline"].verify, (), (), outcomes, 1.0, kafka_release="3.9.1")
    texts = report.closing_line, report.to_html(), report.schedule_html(outcomes[0])
    assert all("on Apache Kafka 3.9.1" in text for text in texts)
    assert report.to_json()["kafka_release"] == "3.9.1"


@pytest.fixture
def tools(monkeypatch, tmp_path):
    """The programs on the PATH. Maven has only release 4.1.0."""

    def maven(command, **_):
        pom = Path(command[command.index("-f") + 1])
        pom.with_name("kafka_2.13-4.1.0.jar").touch()
        return subprocess.CompletedProcess(command, ">4.1.0<" not in pom.read_text(), "not found")

    installed = {"java": "java", "mvn": "mvn"}
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(distribution.shutil, "which", installed.get)
    monkeypatch.setattr(distribution.subprocess, "run", maven)
    return installed


def test_release_is_fetched_once(tools):
    home = distribution.fetch_release("4.1", print)
    del tools["mvn"]
    assert distribution.fetch_release("4.1.0", print) == home
    assert distribution.find_distribution(home).version == "4.1.0"


@pytest.mark.parametrize(
    ("release", "missing", "remedy"),
    [
        ("4.1.0", "java", "Install a Java runtime"),
        ("4.1.0", "mvn", "Install Maven"),
        ("4.1.0", "java mvn", "to run Apache Kafka, and Maven"),
        ("4.9.9", "", "Check the release's number"),
        ("3.8.1", "", "Name 3.9 or a later one"),
        ("../4.1.0", "", "Name 3.9 or a later one"),
    ],
)
def test_failed_fetch_has_a_remedy_and_leaves_no_jars(tools, tmp_path, release, missing, remedy):
    for name in missing.split():
        del tools[name]
    with pytest.raises(LabError) as raised:
        distribution.fetch_release(release, print)
    assert remedy in raised.value.remedy
    assert list(tmp_path.rglob("*.jar")) == []


@pytest.mark.parametrize(
    ("service", "problem"),
    [
        (SERVICE, ""),
        (replace(SERVICE, kafka_version="4.2"), ""),
        (replace(SERVICE, kafka_version="3.9"), "is for Kafka 3.9, but this installation is 4.2.0"),
        (replace(SERVICE, client={"compose": {}}), "Containers cannot reach"),
    ],
)
def test_installed_kafka_is_used_only_if_it_fits_the_test(suite, tmp_path, monkeypatch, service, problem):
    (tmp_path / "kafka_2.13-4.2.0.jar").touch()
    installed = distribution.KafkaDistribution(tmp_path, "java")
    monkeypatch.setattr(distribution, "find_distribution", lambda _: installed)
    with pytest.raises(LabError, match=problem) if problem else nullcontext():
        assert on_kafka(service, suite["baseline"], tmp_path).kafka == installed
