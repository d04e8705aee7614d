"""`fencepost assignment`, and the limits of the process in which it grades."""

import csv
import json
import sys
from contextlib import suppress

import psutil
import pytest
from assignment_answers import CORRECT, source_of
from tests.cli.command_line import run_in_home

from fencepost.course.assignments.catalogue import find_assignment
from fencepost.course.assignments.subprocess_grading import grade_in_subprocess

pytestmark = [pytest.mark.thorough, pytest.mark.live]  # the grader limits each test in real time


def fencepost(folder, *arguments):
    return run_in_home(folder / "home", *arguments, directory=folder)


def test_assignment_is_created_fails_and_is_solved(tmp_path):
    assert "election" in fencepost(tmp_path, "assignment").stdout
    assert fencepost(tmp_path, "assignment", "election").returncode == 0
    failed = fencepost(tmp_path, "assignment", "election", "--hint")
    assert failed.returncode == 1
    for text in ("c1 calls elect", "returned 'b2'", "election.py:", "return running[0]", "are lost", "Hint:"):
        assert text in failed.stdout
    (tmp_path / "election.py").write_text(source_of("election", CORRECT["election"]["last"]), encoding="utf-16")
    solved = fencepost(tmp_path, "assignment", "election", "--seeds", "1")
    assert (solved.returncode, solved.stdout.splitlines()[-2]) == (0, "7 of 7 tests pass.")
    assert solved.stdout.splitlines()[-1].startswith("PASS: ")
    assert fencepost(tmp_path, "assignment", "election", "misspelled.py").returncode == 2


@pytest.mark.parametrize(
    ("body", "timeout_s", "message"),
    [
        ("import itertools | return sum(itertools.count())", 3, "endless loop"),
        ("import os | os._exit(0)", 120, "ended early"),
        ("import os | os.write(1, b'passed\\n') | return input()", 120, "EOFError"),
        pytest.param(
            "return bytearray(3 << 30)",
            120,
            "MemoryError",
            marks=pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits the address space"),
        ),
    ],
    ids=["loop", "exit", "streams", "memory"],
)
def test_subprocess_limits_fail_the_current_test(body, timeout_s, message):
    (failed,) = grade_in_subprocess(find_assignment("election"), source_of("election", body), timeout_s=timeout_s)
    assert failed.verdict == "failed"
    assert message in " ".join([failed.diagnosis.context, *(step.text for step in failed.diagnosis.steps)])


ADOPTS_ORPHANS = pytest.mark.skipif(sys.platform != "linux", reason="only Linux lets the grader adopt orphans")


@pytest.mark.parametrize(
    ("in_shell", "in_answer", "message"),
    [
        ("wait", "", "does not define elect"),
        pytest.param("exit", "shell.wait()", "does not define elect", marks=ADOPTS_ORPHANS),
        pytest.param("exit", "shell.wait(); os._exit(0)", "ended early", marks=ADOPTS_ORPHANS),
    ],
    ids=["own-session", "orphan", "orphan-of-an-answer-that-exits"],
)
def test_process_that_an_answer_detaches_is_ended(tmp_path, in_shell, in_answer, message):
    script = f"sleep 600 & echo $! > {tmp_path / 'pid'}; echo; {in_shell}"
    started = f"subprocess.Popen({script!r}, shell=True, start_new_session=True, env={{}}, stdout=subprocess.PIPE)"
    source = f"import os, subprocess\nshell = {started}\nshell.stdout.readline()\n{in_answer}"
    (failed,) = grade_in_subprocess(find_assignment("election"), source)
    assert message in failed.diagnosis.context
    with suppress(psutil.NoSuchProcess):
        child = psutil.Process(int((tmp_path / "pid").read_text()))
        for _ in range(600):  # a kill takes effect asynchronously
            if child.status() == psutil.STATUS_ZOMBIE:
                return
            psutil.wait_procs([child], timeout=0.1)
        pytest.fail("the answer's process is still running")


def test_submitted_code_runs_only_with_allow_exec(tmp_path):
    marker, folder = tmp_path / "ran", tmp_path / "class"
    folder.mkdir()
    right = f"open({str(marker)!r}, 'w').close()\n" + source_of("election", CORRECT["election"]["kafka"])
    for student, source in (("right", right), ("wrong", source_of("election", "return None"))):
        progress = {"format": "fencepost-progress", "version": 1, "student": student}
        (folder / f"{student}.json").write_text(json.dumps(progress | {"assignments": {"election": source}}))

    def cells(*options):
        table = fencepost(tmp_path, "grade", "class", *options).stdout
        return [row["assignment election"].partition(":")[0] for row in csv.DictReader(table.splitlines())]

    assert (cells(), marker.exists()) == (["not graded"] * 2, False)
    assert (cells("--allow-exec"), marker.exists()) == (["solved", "not solved"], True)
