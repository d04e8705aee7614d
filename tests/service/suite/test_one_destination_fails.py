"""The schedules that reject one topic fail a service that ignores those errors, and pass one that exits on them."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

SETTINGS = """
input: orders
config-file: client.json
expect: {invoices: 1, receipts: 1}
dead-letter: dead
only: [write-errors-receipts, malformed-input-dead]
"""


@pytest.mark.live
@pytest.mark.extended
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("ignored_topics", "expected"),
    [([], ("pass", [])), (["receipts", "dead"], ("fail", ["delivery-error"]))],
    ids=["correct", "ignores errors"],
)
def test_ignored_error_of_one_topic_is_a_loss(tmp_path, ignored_topics, expected):
    (tmp_path / "fencepost-test.yaml").write_text(SETTINGS + ("stall-timeout: 12s" if ignored_topics else ""))
    (tmp_path / "client.json").write_text('{"bootstrap.servers": "{bootstrap}"}')
    service = [sys.executable, Path(__file__).with_name("services") / "two_topics.py", "{dir}/client.json"]
    command = [sys.executable, "-m", "fencepost", "test", "--json", "--", *service, *ignored_topics]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    baseline, *schedules = json.loads(done.stdout)["schedules"]
    assert (baseline["status"], len(schedules)) == ("pass", 2)
    for schedule in schedules:
        causes = [finding["cause"]["code"] for finding in schedule["findings"] if finding["severity"] != "allowed"]
        assert (schedule["status"], causes) == expected, schedule["summary"]
