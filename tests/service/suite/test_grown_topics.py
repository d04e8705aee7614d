"""A service may add partitions at its start, as Spring's `NewTopic` beans do."""

from concurrent.futures import Future
from unittest.mock import Mock

from fencepost.service.result import Profile, ServiceResult
from fencepost.service.suite import runner
from fencepost.service.suite.catalogue import STANDARD_SUITE, schedule_text
from fencepost.service.suite.schedules import ServiceUnderTest, parse_schedule


def test_schedule_places_the_partitions_that_the_service_added_in_the_baseline(tmp_path, monkeypatch):
    finished, worker = Future(), Mock()
    finished.set_result(ServiceResult(profile=Profile(capabilities=("output",), grown_topics={"in": 3})))
    worker.submit.return_value = finished
    monkeypatch.setattr(runner, "Worker", lambda: worker)
    paths = [STANDARD_SUITE / name for name in ("01-baseline.yaml", "02-leader-loss.yaml")]
    service = ServiceUnderTest("app", {"run": ["app"], "verify": {"input": "in", "output": ["out"]}})
    schedules = [parse_schedule(path, schedule_text(path)) for path in paths]
    list(runner.SuiteRunner(service, tmp_path, Mock()).run(schedules))
    leader_loss = worker.submit.call_args.args[1]
    assert leader_loss["cluster"]["topics"]["in"]["replicas"] == [["b1", "b3"]] * 3
