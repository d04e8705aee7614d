"""Schedules wait neither for the session of a killed member, nor for a partition that cannot get a leader."""

import json
import sys
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process

pytestmark = [pytest.mark.live, pytest.mark.thorough]

COPIER = [sys.executable, str(Path(__file__).with_name("services") / "copier.py")]
COPY = ["--input", "orders", "--output", "invoices", "--report", "saved"]


def report_of(directory, *arguments):
    done = run_in_process("test", "--json", *arguments, directory=directory)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def verdict_of(report):
    result = report["schedules"][-1]
    causes = [finding["cause"]["code"] for finding in result["findings"] if finding["severity"] == "fail"]
    return result["status"], causes


def test_early_commit_is_found_without_the_session_wait(tmp_path):
    report = report_of(tmp_path, *COPY, "--only", "sigkill-writing", "--", *COPIER, "--mistake", "auto-commit")
    assert verdict_of(report) == ("fail", ["commit-before-write"])
    assert report["without_session_wait"] == ["sigkill-writing"]
    assert report_of(tmp_path, "--recheck", "saved")["without_session_wait"] == ["sigkill-writing"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("arguments", "verdict"),
    [
        pytest.param("--audit-replicas 1", ("pass", []), id="unused"),
        pytest.param("--audit-replicas 1 --audit", ("fail", ["replication-factor"]), id="needed"),
        pytest.param("--audit-replicas 3 --audit", ("pass", []), id="replicated"),
    ],
)
def test_topic_with_one_replica_fails_only_a_service_that_needs_it(tmp_path, arguments, verdict):
    options = ["--only", "broker-gone", "--stall-timeout", "20s"]
    assert verdict_of(report_of(tmp_path, *COPY, *options, "--", *COPIER, *arguments.split())) == verdict


@pytest.mark.extended
def test_limit_on_recovery_keeps_the_session_wait_and_names_it(tmp_path):
    report = report_of(tmp_path, *COPY, "--recovery", "3s", "--only", "sigkill-after-write", "--", *COPIER)
    assert verdict_of(report) == ("fail", ["member-timeout"])
    assert "session.timeout.ms=6000" in report["schedules"][-1]["findings"][0]["cause"]["text"]
    assert report_of(tmp_path, "--recheck", "saved", "--recovery", "5m")["exit_code"] == 0
