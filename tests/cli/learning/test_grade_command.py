"""`fencepost progress` and `fencepost grade`, from a student's answers to the teacher's table."""

from __future__ import annotations

import csv
import io
import json

import psutil
import pytest
from typer import Typer
from typer.testing import CliRunner

from fencepost.cli.learning import grade, progress
from fencepost.course.gradebook import Gradebook, as_csv
from fencepost.course.progress import learned, save_answer, save_choice
from fencepost.course.submissions import Submission, own_submission
from fencepost.scenario import read_document
from fencepost.scenario.library import known_scenario

RIGHT = {"clients/p1/acks": "all", "clients/p1/config": "enable.idempotence=true"}
WRONG = {"clients/p1/acks": "1"}


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path / "home"))
    return tmp_path / "home"


def fencepost(*arguments):
    app = Typer()
    grade.register(app)
    progress.register(app)
    return CliRunner().invoke(app, list(map(str, arguments)))


def document_of(name):
    return read_document(known_scenario(name).path.read_text())


@pytest.mark.thorough
@pytest.mark.live
def test_folder_is_regraded_and_a_bad_file_affects_only_its_row(tmp_path):
    folder = tmp_path / "class"
    folder.mkdir()
    save_choice("leader-crash", document_of("leader-crash")["lesson"]["answer"], is_right=True)
    save_answer("exercises", "each-order-once", RIGHT, is_solved=True)
    assert fencepost("progress", folder / "a.json", "--name", "Zoë, 李").exit_code == 0
    claimed = {"format": "fencepost-progress", "student": "=1+1", "solved": ["each-order-once"]}
    exercises = {"each-order-once": WRONG, "keep-up": {"expect": "[]"}}
    (folder / "b.json").write_text(json.dumps(claimed | {"exercises": exercises, "lessons": {"leader-crash": "?"}}))
    (folder / "c.json").write_text('{"format": "fencepost-pro')
    (folder / "d.json").write_text("[" * 100_000)
    (folder / "e.pdf").write_bytes(b"%PDF\xff\x00")
    (folder / "learned.json").write_text('{"keep-up": true}')

    assert fencepost("grade", folder, "--output", folder / "grades.csv").exit_code == 0
    with (folder / "grades.csv").open(encoding="utf-8-sig") as table:
        a, b, *bad, earlier = csv.DictReader(table)
    assert (a["student"], a["lessons correct"], a["exercises solved"], a["problems"]) == ("Zoë, 李", "1", "1", "")
    assert (b["student"], b["leader-crash"], b["each-order-once"]) == ("'=1+1", "invalid", "not solved")
    assert "leader-crash: the prediction '?' is not one of the choices" in b["problems"]
    assert b["keep-up"] == "invalid" and "is fixed" in b["problems"]
    assert [row["file"] for row in bad if row["problems"]] == ["c.json", "d.json", "e.pdf"]
    assert (earlier["keep-up"], earlier["exercises solved"]) == ("unverified", "0")


@pytest.mark.thorough
def test_blank_name_is_rejected_and_a_file_without_a_name_is_graded_with_a_problem(tmp_path):
    rejected = fencepost("progress", tmp_path / "a.json", "--name", "  ")
    assert "--name is blank" in str(rejected.exception) and not (tmp_path / "a.json").exists()
    answer = document_of("leader-crash")["lesson"]["answer"]
    row = graded_table(tmp_path, student=" ", lessons={"leader-crash": answer})
    assert (row["leader-crash"], row["problems"]) == ("correct", "the file has no student's name")


def graded_table(folder, *arguments, **answers):
    (folder / "a.json").write_text(json.dumps({"format": "fencepost-progress", **answers}))
    result = fencepost("grade", folder, *arguments, "--output", folder / "grades.csv")
    assert result.exit_code == 0, result.exception
    with (folder / "grades.csv").open(encoding="utf-8-sig") as table:
        (row,) = csv.DictReader(table)
    return row


@pytest.mark.thorough
def test_homework_has_columns_and_totals_only_for_what_was_assigned(tmp_path):
    lessons = {name: document_of(name)["lesson"]["answer"] for name in ("high-watermark", "leader-crash")}
    answers = {"student": "A", "lessons": lessons, "exercises": {"keep-up": {}}, "assignments": {"high-watermark": ""}}
    only = ["--only=high-watermark", "--only=batching", "--only=keep-writing", "--only=spread-keys"]
    assert graded_table(tmp_path, *only, **answers) == {
        **{"file": "a.json", "student": "A", "problems": ""},
        **{"lessons answered": "1", "lessons correct": "1", "lessons assigned": "2"},
        **{"exercises solved": "0", "exercises assigned": "1", "missions solved": "0", "missions assigned": "1"},
        **{"batching": "", "high-watermark": "correct", "keep-writing": "", "spread-keys": ""},
    }
    row = graded_table(tmp_path, "--only=assignment:high-watermark", "--only=raft-vote", **answers)
    assert (row["assignments solved"], row["assignments assigned"]) == ("", "2"), "the code was not run"
    assert list(row)[-2:] == ["assignment high-watermark", "assignment raft-vote"] and "high-watermark" not in row
    assert "did you mean keep-up" in str(fencepost("grade", tmp_path, "--only=keep-upp").exception)


@pytest.mark.thorough
@pytest.mark.live
def test_missions_neither_move_nor_change_the_other_columns(tmp_path):
    own = tmp_path / "mine.yaml"
    own.write_text(known_scenario("keep-up").path.read_text())
    without = graded_table(tmp_path, own, assignments={"election": ""})
    assert list(without)[-2:] == ["mine", "assignment election"]
    assert "survive-a-crash" not in without

    crash = {"survive-a-crash": {"steps": "- {at: 1s, kill: b1}", "duration": "20s"}}
    row = graded_table(tmp_path, own, assignments={"election": ""}, exercises=crash)
    assert list(row.items())[: len(without)] == list(without.items())
    assert (row["survive-a-crash"], row["spread-keys"]) == ("solved", "")


@pytest.mark.thorough
@pytest.mark.live
def test_code_that_is_not_valid_unicode_affects_only_its_cell(tmp_path):
    row = graded_table(tmp_path, "--allow-exec", assignments={"raft-vote": "# \ud800"})
    assert row["assignment raft-vote"].startswith("not solved")


@pytest.mark.thorough
@pytest.mark.live
def test_answer_that_is_slow_to_parse_is_stopped_with_its_worker():
    before = set(psutil.Process().children())
    slow = {"clients/p1/config": "a" + " " * 1_500_000 + "b"}
    with Gradebook({"each-order-once": document_of("each-order-once")}, timeout_s=0.2) as gradebook:
        row = gradebook.row(Submission(format="fencepost-progress", exercises={"each-order-once": slow}))
    assert row["each-order-once"] in ("error", "invalid") and 0 < len(row["problems"]) < 1000
    assert set(psutil.Process().children()) <= before


@pytest.mark.thorough
@pytest.mark.live
def test_answer_that_exceeds_the_timeout_is_an_error_in_its_cell():
    with Gradebook({"each-order-once": document_of("each-order-once")}, timeout_s=0) as gradebook:
        row = gradebook.row(Submission(format="fencepost-progress", exercises={"each-order-once": RIGHT}))
    assert row["each-order-once"] == "error" and "took more than" in row["problems"]


@pytest.mark.parametrize("name", ["=A1", "+1", "-x", "@SUM(1)", "\t=A1", "\uff1dA1", "007", "1/2", "TRUE", "May 5"])
def test_name_that_a_spreadsheet_would_evaluate_stays_text(name):
    (row,) = csv.DictReader(io.StringIO(as_csv([{"student": name}])))
    assert row["student"] == "'" + name.replace("\t", " ")


def test_first_prediction_and_last_correct_answer_are_exported():
    for choice in ("first", "second"):
        save_choice("leader-crash", choice, is_right=False)
    for parts in (WRONG, RIGHT, WRONG):
        save_answer("exercises", "each-order-once", parts, is_solved=parts is RIGHT)
    submission = own_submission("")
    assert (submission.lessons, submission.exercises) == ({"leader-crash": "first"}, {"each-order-once": RIGHT})


def test_progress_of_an_earlier_release_is_kept_and_exported_as_unverified(home):
    home.mkdir()
    (home / "learned.json").write_text('{"leader-crash": false}')
    save_choice("leader-crash", "a second try", is_right=True)
    assert learned() == {"leader-crash": False}
    assert (own_submission("").lessons, own_submission("").unverified) == ({}, ["leader-crash"])


def test_export_does_not_overwrite_another_kind_of_file(tmp_path):
    (tmp_path / "my-answer.yaml").write_text("lab: v2")
    assert fencepost("progress", tmp_path / "my-answer.yaml", "--name", "A").exit_code != 0
    assert (tmp_path / "my-answer.yaml").read_text() == "lab: v2"
