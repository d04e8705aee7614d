"""The Kafka release and the broker configs of `fencepost test`."""

import pytest

from fencepost.lab.errors import LabError
from fencepost.scenario import make_plan
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.suite.options import make_service
from fencepost.service.suite.report import SuiteReport
from fencepost.service.suite.schedules import load_suite

CLIENT = {"run": ["app"], "verify": {"input": "in", "output": ["out"]}}


@pytest.mark.thorough
@pytest.mark.parametrize("version", ["3.9", "4.4"])
def test_every_schedule_gets_the_release_and_the_configs(version):
    service = make_service(CLIENT, [], kafka_version=version, broker_configs={"min.insync.replicas": "1"})
    clusters = [make_plan(schedule.bind(service)).cluster for schedule in load_suite()]
    assert {(one.version, one.properties["min.insync.replicas"]) for one in clusters} == {(version, "1")}


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"kafka_version": "2.8"}, "--kafka-version: write 3"),
        ({"broker_configs": {"min.insync.replica": "1"}}, "--broker-config: unknown config"),
    ],
)
def test_invalid_setting_is_named(options, problem):
    with pytest.raises(LabError, match=problem):
        make_service(CLIENT, [], **options)


def test_report_names_a_config_without_effect():
    service = make_service(CLIENT, [], broker_configs={"replica.fetch.min.bytes": "9", "min.insync.replicas": "2"})
    verify = Verify.model_validate(CLIENT["verify"])
    report = SuiteReport("app", verify, (), (), [], 1.0, ignored_configs=service.ignored_configs)
    assert report.omissions.startswith("replica.fetch.min.bytes=9 is ignored") and "insync" not in report.omissions


@pytest.mark.parametrize(
    ("configs", "is_paused"),
    [
        ({"log.retention.ms": "200", "log.initial.task.delay.ms": "0"}, True),
        ({"log.retention.minutes": "1"}, True),
        ({"log.retention.bytes": "1"}, True),
        ({"log.cleanup.policy": "compact", "log.cleaner.enable": "true"}, True),
        ({"offsets.retention.minutes": "1"}, False),
    ],
)
def test_retention_in_broker_configs_is_paused_as_in_a_project_file(configs, is_paused):
    service = make_service(CLIENT, [], broker_configs=configs)
    config = load_suite()[0].bind(service)["cluster"]["config"]
    pause = {"log.cleaner.enable": "false", "log.initial.task.delay.ms": "86400000"}
    assert (pause.items() <= config.items()) == is_paused
    assert any("Retention and compaction are paused" in note for note in service.ignored_configs) == is_paused
