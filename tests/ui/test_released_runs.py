"""The saved runs in the released samples of formats 3 to 16 open whole. `test_page_server` has those of 1 and 2."""

import json
import tarfile
import zipfile
from pathlib import Path

import pytest
from tests.ui.page_client import client, steps_of, watched  # noqa: F401  # `client` is a fixture

from fencepost.analysis.report.remarks import Remark
from fencepost.analysis.report.result import RESULT_FIELDS
from fencepost.ui.runs.earlier_runs import restored_result
from fencepost.ui.runs.saved_results import saved_comparison

RELEASED = Path(__file__).parents[1] / "server" / "storage" / "released"
RELEASES = [
    "16bf350", "7aba530", "3186b33", "1a96a38", "00c8ffe", "cdb1db7", "cd0b485", "d446b7c", "8304bc0", "c09599d",
    "0555ec8", "afa732f", "133bb43", "08fb34b",
]  # fmt: skip


@pytest.mark.thorough
@pytest.mark.parametrize("release", RELEASES)
def test_released_run_plays_to_its_stored_result(client, tmp_path, release):  # noqa: F811
    with tarfile.open(RELEASED / f"data-{release}.tar.gz") as archive:
        archive.extractall(tmp_path, filter="data")
    stored = json.loads((tmp_path / "run" / "result.json").read_text())
    messages = watched(client, run=str(tmp_path / "run"))
    state = {key: value for frame in steps_of(messages) for key, value in frame.get("changes", {}).items()}
    assert state["client/p1/acked"] == messages[-1]["end"]["acked"] == stored["acked"] > 0
    (summary,) = [message["summary"] for message in messages if "summary" in message]
    assert summary["sentences"][0].startswith("Sends of p1 waited up to 1.")
    assert summary["closing"] == f"PASS: {len(stored['checks'])} checks hold."


def test_released_sweep_without_a_summary_is_read_from_its_report(tmp_path):
    with zipfile.ZipFile(Path(__file__).parent / "released" / "sweep-0555ec8.zip") as archive:
        archive.extractall(tmp_path)
    comparison = saved_comparison(tmp_path)
    assert comparison["sentences"][0].startswith("4 of 6 runs lost records")
    assert [(row["labels"], row["cells"][0]["text"]) for row in comparison["rows"]] == [
        (["0"], "4"),
        (["1"], "4"),
        (["all"], "0"),
    ]


def test_run_without_a_summary_keeps_its_remarks(tmp_path):
    with tarfile.open(RELEASED / "data-afa732f.tar.gz") as archive:
        archive.extractall(tmp_path, [member for member in archive if "run/" in member.name], filter="data")
    file = tmp_path / "run" / "result.json"
    remarks = [Remark("unfired", "step late did not fire"), Remark("missed", "step drop hit nothing", "drop")]
    saved = {"remarks": list(map(RESULT_FIELDS.object_of, remarks)), "warnings": [remarks[1].text]}
    file.write_text(json.dumps(json.loads(file.read_text()) | saved))
    assert list(restored_result(file.parent).remarks) == remarks
