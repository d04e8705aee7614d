"""A directory that cannot be evaluated again gets a usage error."""

import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.output_files import write_own
from fencepost.service.recording.recording_file import recording_path
from fencepost.service.suite import runner
from fencepost.service.suite.saved_runs import SavedSuite
from fencepost.service.suite.schedules import SERVICE, ServiceUnderTest, load_suite


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (None, "result.json"),
        ('{"schedules": [', "is not a result"),
        ('{"checks": []}', "is not the report of `fencepost test`"),
        ('{"schedules": [{"name": "baseline", "inputs": 120}]}', "no recording"),
    ],
)
def test_directory_without_recordings_is_a_usage_error(tmp_path, text, message):
    if text is not None:
        (tmp_path / "result.json").write_text(text)
    with pytest.raises(LabError, match=message) as raised:
        SavedSuite(tmp_path, {})
    assert raised.value.exit_code == 2


@pytest.mark.thorough
def test_new_test_removes_earlier_recordings_also_of_schedules_that_it_never_runs(tmp_path, monkeypatch):
    def fail_to_start():
        raise LabError("No worker.", "")

    schedules = load_suite()[:2]
    paths = [recording_path(tmp_path / name, SERVICE) for name in (schedules[1].name, runner.AGAIN, runner.CONTROL)]
    for path in paths:
        write_own(path, b"")
    monkeypatch.setattr(runner, "Worker", fail_to_start)
    service = ServiceUnderTest("app", {"run": ["app"], "verify": {"input": "in", "output": ["out"]}})
    with pytest.raises(LabError, match="No worker"):
        next(runner.SuiteRunner(service, tmp_path, None).run(schedules))
    assert not any(path.exists() for path in paths)
