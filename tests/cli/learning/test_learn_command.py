"""`fencepost learn`, used interactively and from scripts."""

from __future__ import annotations

import fcntl
import json
import os
import pty
import re
import struct
import subprocess
import sys
import termios
from pathlib import Path
from unittest.mock import patch

import pytest
from tests.cli.in_process import run_in_process

from fencepost.analysis.report.result import RunResult
from fencepost.cli.learning import lesson_pages
from fencepost.cli.learning.learn import _chosen, find_lessons
from fencepost.course.moments import LocatedMoment
from fencepost.course.settings import changed_settings, variant_in_words
from fencepost.scenario import check_schema, patch_in_words, read_document
from fencepost.scenario.library import known_scenario

ROOT = Path(__file__).resolve().parents[3]
LESSONS = sorted((ROOT / "scenarios" / "lessons").glob("*.yaml"))
COMMAND = (sys.executable, "-c", "from fencepost.cli import main; main()", "learn")
JARGON = re.compile(r"as.expected|different|violated|verdict|\bseeds?\b|invariant", re.IGNORECASE)
"""Scenario-checking jargon, which learners should not see."""

_LESSON_18 = check_schema(read_document(LESSONS[17].read_text())).lesson
ANSWER_18 = "abc"[_LESSON_18.choices.index(_LESSON_18.answer)]

OWN = """
lab: v1
name: own-lesson
duration: 3s
lesson:
  chapter: What an acknowledgement means
  teaches: acks=1 promises little.
  predict: The leader dies. What is lost?
  choices: [Nothing, Something]
  answer: Something
  observe: [The new leader lacks records]
  explains: The followers were late.
cluster: {controllers: 1, profile: fast, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders, acks: 1}}
steps:
  - {id: lag, at: 500ms, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 300ms, for: 2s}
  - {id: crash, at: 2s, kill: leader(orders-0)}
expect:
  - {id: durable, finally: no-lost-acks, verdict: violated}
variants:
  acks-all: {patch: {clients: {p1: {acks: all}}}, verdicts: {durable: holds}}
"""

EXERCISE = OWN.replace(
    "  predict: The leader dies. What is lost?\n  choices: [Nothing, Something]\n  answer: Something\n",
    "  exercise: {task: Lose nothing., yours: [clients/p1/acks], runs: 1}\n",
).replace(", verdict: violated", "").partition("variants:")[0]  # fmt: skip


def environment(folder: Path) -> dict[str, str]:
    return {**os.environ, "PYTHONPATH": str(ROOT / "cluster"), "FENCEPOST_HOME": str(folder / "home")}


def learn(cwd: Path, *arguments: str, said: str = "") -> subprocess.CompletedProcess[str]:
    with patch.dict(os.environ, environment(cwd)):
        return run_in_process("learn", *arguments, directory=cwd, typed=said)


def learn_in_new_process(cwd: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    words = [*COMMAND, *arguments]
    return subprocess.run(words, input="", capture_output=True, text=True, check=False, cwd=cwd, env=environment(cwd))


@pytest.mark.thorough
def test_list_shows_every_lesson_and_progress(tmp_path: Path) -> None:
    (tmp_path / "home").mkdir()
    (tmp_path / "home" / "learned.json").write_text('{"acks-1-loses": true, "isr-of-one": false}')
    output = learn(tmp_path).stdout
    for path in LESSONS:
        name = path.stem.partition("-")[2]
        assert f"{known_scenario(name).position}  {name}" in output
    rows = [" ".join(line.split()) for line in output.splitlines()]
    assert "4.2 acks-1-loses ✔ acks=1 can lose records" in rows
    assert '4.3 isr-of-one ✖ When "all" means one' in rows
    assert "e3 each-order-once Each order once" in rows
    assert max(map(len, output.splitlines())) <= 80


@pytest.mark.parametrize("which", ["4.2", "13", "acks-1-loses", "13-acks-1-loses", "07-acks-1-loses.yaml"])
def test_lesson_is_found_by_position_number_or_name(which: str) -> None:
    assert _chosen(find_lessons(), which).name == "acks-1-loses"


@pytest.mark.thorough
def test_prediction_is_graded_and_saved_and_variant_runs(tmp_path: Path) -> None:
    right = learn(tmp_path, "18", "--answer", ANSWER_18, "--variant", "more-time", "--report", "kept")
    assert right.returncode == 0, right.stderr
    assert "✔ Correct: None, and it processes the same 20 again and again." in right.stdout
    assert re.search(r"\d s  The worker is five records into a batch", right.stdout)
    assert "Records processed twice: 20 → 0" in right.stdout
    assert "Report: kept/report.html" in right.stdout
    assert not JARGON.search(right.stdout + right.stderr)
    assert (tmp_path / "kept" / "report.html").exists()
    assert json.loads((tmp_path / "home" / "learned.json").read_text()) == {"max-poll-eviction": True}


@pytest.mark.thorough
def test_user_file_can_be_a_lesson(tmp_path: Path) -> None:
    (tmp_path / "own-lesson.yaml").write_text(OWN)
    wrong = learn(tmp_path, "own-lesson.yaml", "--no-report", said="1\n")
    assert wrong.stdout.startswith("Lesson: own-lesson\n")
    assert wrong.returncode == 0, "a wrong prediction should not fail the command"
    assert "✖ Not quite. The answer is: Something." in wrong.stdout
    assert "fencepost learn own-lesson.yaml --answer 1 --variant acks-all" in wrong.stdout
    assert not JARGON.search(wrong.stdout + wrong.stderr)
    assert not (tmp_path / "runs").exists()


@pytest.mark.thorough
def test_invalid_non_interactive_input_is_a_usage_error_with_a_hint(tmp_path: Path) -> None:
    for arguments, said, hint in [
        (("13",), "", "--answer NUMBER"),
        (("13", "--answer", "z"), "", "'z' is not one of 1, 2, 3"),
        (("13",), "seven\n", "'seven' is not one of 1, 2, 3"),
        (("acks-1-lose",), "", "did you mean acks-1-loses?"),
        (("acks", "--answer", "1"), "", "did you mean acks-0-never-knows or acks-1-loses?"),
        (("99",), "", "There is no lesson '99'"),
        (("nowhere.yaml",), "", "There is no lesson 'nowhere.yaml'"),
        (("13", "--answer", "a", "--variant", "acks-al"), "", "did you mean acks-all?"),
        (("13", "--report", "x", "--no-report"), "", "mutually exclusive"),
    ]:
        result = learn(tmp_path, *arguments, said=said)
        assert result.returncode == 2, (arguments, result.stdout, result.stderr)
        assert hint in result.stderr and "Traceback" not in result.stderr
        assert not (tmp_path / "runs").exists()


def at_terminal(folder: Path, typed: bytes, *arguments: str) -> tuple[int, str]:
    """Run `learn` in an 80x24 terminal, and return its exit code and output."""
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    words = [*COMMAND, *arguments]
    with subprocess.Popen(
        words, stdin=theirs, stdout=theirs, stderr=theirs, cwd=folder, env=environment(folder)
    ) as run:
        os.close(theirs)
        os.write(ours, typed)
        output = ""
        try:
            while said := os.read(ours, 4096):
                output += said.decode(errors="replace")
        except OSError:
            pass  # the child closed the terminal
        os.close(ours)
    return run.returncode, output


@pytest.mark.extended
def test_terminal_session_accepts_numbered_choices(tmp_path: Path) -> None:
    (tmp_path / "own-lesson.yaml").write_text(OWN)
    # Input: invalid answer, prediction, Enter, invalid variant, first variant, quit.
    code, output = at_terminal(tmp_path, b"7\n2\n\n9\n1\nq\n", "own-lesson.yaml", "--no-report")
    assert code == 0, output
    assert "'7' is not one of 1, 2." in output and "'9' is not one of the choices." in output
    pages = output.split("\033[H\033[2J")
    assert [page.splitlines()[0] for page in pages[2:]] == [
        "What happened",
        "✔ Correct: Something.",
        "Changed: p1: acks=all",
    ], "the result should be at the top of the screen"
    assert re.search(r"Acknowledged records lost: \d+ → 0", pages[-1]) and "durable" not in pages[-1]


@pytest.mark.thorough
def test_terminal_session_looks_up_words_on_one_screen(tmp_path: Path) -> None:
    code, output = at_terminal(tmp_path, b"NotEnoughReplicasException\nq\n")
    answer = output.split("Which number?")[1]
    assert code == 0 and "min.insync.replicas" in answer
    assert len(answer.splitlines()) < 24


@pytest.mark.thorough
def test_branch_is_predicted_and_repeated_without_changing_the_progress(tmp_path: Path) -> None:
    # Any input turns a page, and the menu and the question reject an x.
    pages = b"x\n" * 6
    typed = b"3\n" + pages + b"1\n1\n" + pages + b"1\n2\n" + pages + b"q\n"
    code, output = at_terminal(tmp_path, typed, "3.0")
    assert code == 0, output
    assert "✔ Correct: b1 acknowledges it, but it is lost." in output
    assert "✖ Not quite. The answer is: b1 acknowledges it, but it is lost." in output
    assert json.loads((tmp_path / "home" / "learned.json").read_text()) == {"one-record": True}


@pytest.mark.extended
def test_terminal_session_survives_invalid_input_and_quits_on_q(tmp_path: Path) -> None:
    code, output = at_terminal(tmp_path, b"99\ne1\n\nq\n")  # unknown lesson, exercise, next lesson, quit
    assert code == 0, output
    assert "There is no lesson '99'" in output and "Exercise: keep-writing" in output
    assert "Next lesson? Enter: 4.1, q: quit." in output, "a chapter ends with its exercise"
    assert "Lesson 4.1 · Acknowledgements" in output and "Simulating" not in output
    code, output = at_terminal(tmp_path, b"\x04", "1")
    assert code == 0 and "Your prediction" in output


@pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.stem)
def test_every_page_of_a_lesson_fits_on_a_small_screen(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    scenario = check_schema(read_document(path.read_text()))
    lesson = scenario.lesson
    result = RunResult("", None, "sim", 1, "as-expected", (), 9999, 9999, 0, 0, 9999, 999, 999, 99.9, "", "")
    wrong = next(choice for choice in lesson.choices if choice != lesson.answer)
    changes = {
        name: variant_in_words(scenario, name) if lesson.branches else patch_in_words(variant.patch)
        for name, variant in scenario.variants.items()
    }
    pages = [
        lesson_pages.question("Lesson", lesson, changed_settings(scenario)),
        *lesson_pages.outcome(
            lesson,
            [
                (
                    LocatedMoment(0, 10.0, "", "", "", step.text, (), step.terms),
                    [step.text[: lesson_pages.picture_width()]] * 9,
                )
                for step in lesson.moments
            ],
            result,
            Path("runs/some-scenario/20260102-030405-1/report.html"),
        ),
        [*lesson_pages.reasons(lesson, wrong), *lesson_pages.choices_left(changes)],
    ]
    for page in pages:
        assert max(map(len, page)) <= 80
        assert len(page) < 24 and not JARGON.search("\n".join(page))


@pytest.mark.thorough
def test_each_step_of_a_lesson_draws_the_logs_of_that_moment(tmp_path: Path) -> None:
    output = learn(tmp_path, "acks-1-loses", "--answer", "1", "--no-report").stdout
    before, crashed, returned = output.split("orders-0  epoch ")[1:]
    assert (before[0], crashed[0], returned[0]) == ("0", "1", "1")
    assert "only copy of" in before and "lost: " not in before
    assert "killed" in crashed and "lost: " in crashed
    assert "truncated" in returned and "killed" not in returned


@pytest.mark.extended
def test_lesson_and_its_variant_are_drawn_in_ascii(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONIOENCODING", "ascii")
    output = learn_in_new_process(tmp_path, "1.1", "--answer", "3", "--variant", "one-partition", "--no-report").stdout
    original, changed = output.split("Changed: ")
    assert "^ next for Shipping" in original and "+ Correct" in original and "Shipping  6 read" in changed
    assert not re.search(r"\\[ux]", output)


@pytest.mark.extended
def test_lesson_that_draws_messages_saves_the_same_trace_as_run(tmp_path: Path) -> None:
    assert "RequestVote" in learn(tmp_path, "10.1", "--answer", "1", "--report", "kept").stdout
    run = [*COMMAND[:-1], "run", "10.1", "--report", "plain"]
    subprocess.run(run, capture_output=True, check=True, cwd=tmp_path, env=environment(tmp_path))
    for name in ("events.jsonl", "messages.jsonl"):
        assert (tmp_path / "kept" / "raft-election" / name).read_bytes() == (tmp_path / "plain" / name).read_bytes()


@pytest.mark.thorough
def test_exercise_is_shown_and_graded(tmp_path: Path) -> None:
    (tmp_path / "task.yaml").write_text(EXERCISE)
    (tmp_path / "mine.yaml").write_text(EXERCISE.replace("acks: 1", "acks: all"))
    task = learn(tmp_path, "task.yaml")
    assert task.returncode == 0 and "You can change: clients/p1/acks" in task.stdout
    hinted = learn(tmp_path, "e3", "--hint", "1").stdout
    assert "Hint 1: " in hinted and "Hint 2" not in hinted and "--hint 2" in hinted
    unsolved = learn(tmp_path, "task.yaml", "--answer", "task.yaml")
    assert unsolved.returncode == 1 and "✖ Not yet: this run did not meet the goal." in unsolved.stdout
    assert re.search(
        r"✖ The goal .durable. is not met\. \d+ of \d+ acknowledged records were\s+lost\.\nReport: runs/own-lesson/",
        unsolved.stdout,
    )
    solved = learn(tmp_path, "task.yaml", "--answer", "mine.yaml", "--no-report")
    assert solved.returncode == 0, solved.stdout + solved.stderr
    assert "✔ Solved: every run passed." in solved.stdout and "The followers were late." in solved.stdout
    (tmp_path / "mine.yaml").write_text(EXERCISE.replace("at: 2s", "at: 1s"))
    assert "you can change: clients/p1/acks" in learn(tmp_path, "task.yaml", "--answer", "mine.yaml").stderr
