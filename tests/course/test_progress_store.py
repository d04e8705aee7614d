"""The store of a learner's progress: which answer it keeps, the reset, and the files of earlier releases."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from fencepost.course.catalogue import catalogue
from fencepost.course.progress import Progress, learned, load_progress, save_answer, save_choice, save_draft
from fencepost.course.submissions import own_submission
from fencepost.lab.errors import LabError

EARLIER_ANSWERS = {
    "lessons": {"leader-crash": "first", "my-lesson": "mine"},
    "exercises": {"keep-up": {"steps": "[]"}},
    "assignments": {"election": "code"},
    "solved": ["keep-up"],
}


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    return tmp_path


def test_only_the_first_prediction_counts_but_an_exercise_can_be_retried():
    for is_right in (False, True, False):
        save_choice("batching", str(is_right), is_right=is_right)
        save_answer("exercises", "keep-up", {"steps": str(is_right)}, is_solved=is_right)
    progress = load_progress()
    assert learned() == {"keep-up": True, "batching": False}
    assert (progress.lessons, progress.exercises) == ({"batching": "False"}, {"keep-up": {"steps": "True"}})


@pytest.mark.parametrize(
    ("first", "second", "kept"),
    [
        ((False, 1), (False, 2), "second"),
        ((False, 2), (False, 1), "first"),
        ((False, 2), (True, 1), "second"),
        ((True, 1), (False, 2), "first"),
        ((True, 1), (True, 2), "second"),
        ((False, 2**50), (False, None), "second"),
    ],
)
def test_latest_correct_answer_is_kept_in_whatever_order_saves_arrive(first, second, kept):
    for source, (is_solved, time_ms) in {"first": first, "second": second}.items():
        save_answer("assignments", "election", source, is_solved=is_solved, time_ms=time_ms)
    assert own_submission("").assignments == {"election": kept}


@pytest.mark.parametrize(("replaces", "kept"), [([5], "new"), ([4, 5, 6], "new"), ([4], "stored"), ([], "stored")])
def test_draft_replaces_only_a_version_that_it_names(replaces, kept):
    assert save_draft("election", "stored", time_ms=5, replaces=[])
    assert save_draft("election", "stored", time_ms=5, replaces=[]), "a repeated request is no conflict"
    is_saved = save_draft("election", "new", time_ms=9, replaces=replaces)
    assert (is_saved, load_progress().drafts["election"]) == (kept == "new", kept)


@pytest.mark.thorough
def test_simultaneous_saves_are_all_kept():
    names = [f"draft-{number}" for number in range(8)]
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda name: save_answer("drafts", name, name), names))
    assert sorted(load_progress().drafts) == names


def test_deleting_the_results_resets_everything(home):
    save_choice("batching", "old", is_right=False)
    save_choice("my-lesson", "old", is_right=False, is_bundled=False)
    save_answer("drafts", "election", "old")
    save_answer("assignments", "election", "old", is_solved=True)
    (home / "learned.json").unlink()
    assert load_progress() == Progress()
    save_choice("batching", "new", is_right=True)
    assert load_progress() == Progress(results={"batching": True}, lessons={"batching": "new"})


def test_assignment_alone_is_no_reset():
    save_answer("assignments", "election", "code")
    assert own_submission("").assignments == {"election": "code"}


def test_files_of_an_earlier_release_open_whole(home):
    (home / "learned.json").write_text('{"leader-crash": false, "keep-up": true}')
    (home / "answers.json").write_text(json.dumps(EARLIER_ANSWERS))
    save_answer("drafts", "election", "more code")
    assert load_progress().model_dump(include=set(EARLIER_ANSWERS)) == EARLIER_ANSWERS
    assert learned() == {"leader-crash": False, "keep-up": True}


def test_reset_with_an_earlier_release_drops_only_the_answers_that_had_results(home):
    (home / "answers.json").write_text(json.dumps(EARLIER_ANSWERS))
    assert load_progress() == Progress(lessons={"my-lesson": "mine"}, assignments={"election": "code"})


def test_assignment_does_not_verify_the_lesson_of_the_same_name(home):
    (home / "learned.json").write_text('{"high-watermark": true}')
    save_answer("assignments", "high-watermark", "code")
    assert own_submission("").unverified == ["high-watermark"]


@pytest.mark.thorough
@pytest.mark.parametrize("content", ['{"assignments": {"election": "def', '{"assignments": []}', "[]"])
def test_damaged_file_is_named_and_not_overwritten(home, content):
    (home / "answers.json").write_text(content)
    with pytest.raises(LabError, match=r"answers\.json is damaged"):
        save_choice("batching", "new", is_right=True)
    assert (home / "answers.json").read_text() == content
    assert "answers.json is damaged" in catalogue()["progress_problem"]


@pytest.mark.parametrize("finishes", [(False,), (False, False), (False, True), (False, True, False), (True, False)])
def test_lesson_is_learned_once_it_is_finished_in_whatever_order_the_saves_arrive(finishes):
    for is_finished in finishes:
        save_choice("batching", "first", is_right=True, is_finished=is_finished)
    assert learned() == ({"batching": True} if any(finishes) else {})
    assert own_submission("Ann").lessons == {"batching": "first"}


@pytest.mark.parametrize("answers", [{}, EARLIER_ANSWERS, {**EARLIER_ANSWERS, "version": 2}])
def test_lesson_of_an_earlier_release_keeps_its_mark_when_it_is_opened_again(home, answers):
    (home / "learned.json").write_text('{"leader-crash": false}')
    (home / "answers.json").write_text(json.dumps(answers))
    save_choice("leader-crash", "first", is_right=False, is_finished=False)
    assert learned() == {"leader-crash": False}
