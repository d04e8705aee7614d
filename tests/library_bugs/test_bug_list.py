"""The list of released bugs agrees with the suite, and a run that differs from it is reported."""

import sys

import pytest
from tests.library_bugs.__main__ import differences
from tests.library_bugs.release_runs import ReleaseRuns
from tests.library_bugs.releases import BUGS, OTHER_FAILURES, Release

from fencepost.service.suite.output_schedules import output_schedules
from fencepost.service.suite.schedules import load_suite


@pytest.mark.thorough
def test_listed_schedules_run_by_default():
    suite = load_suite()
    defaults = {each.name for each in (*suite, *output_schedules(suite, ["invoices"])) if not each.is_on_request}
    finders = {bug["found-by"] for bug in BUGS.values() if "found-by" in bug}
    assert finders.union(*OTHER_FAILURES.values()) <= defaults


def test_miss_unlisted_failure_and_missing_verdict_are_differences():
    labels = {"found": "FAIL", "listed": "FAIL", "harmless": "WARN", "missed": "WARN", "new": "FAIL"}
    assert differences(labels, [*labels, "absent"], must_fail={"found", "missed"}, may_fail={"listed"}) == [
        "missed did not find the bug",
        "new failed for a reason that is not listed",
        "absent has no verdict",
    ]


def test_second_run_repeats_only_the_schedules_without_a_verdict(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(Release, "install", lambda _release: ["billing"])
    lines = "PASS  baseline", "FAIL  leader-loss", "INCONCLUSIVE  long-pause"
    fencepost_test = [sys.executable, "-c", f"import sys; print(*sys.argv); print(*{lines}, sep='\\n')"]
    for selected in ("leader-loss,long-pause", "long-pause"):
        ReleaseRuns(Release("kafkajs", "2.2.4"), tmp_path).run(fencepost_test, ["leader-loss", "long-pause"])
        assert f"--only {selected} " in capsys.readouterr().out
