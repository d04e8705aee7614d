"""In a terminal, a run shows its progress and wraps lines between words. A pipe gets plain output."""

from __future__ import annotations

import os
import pty
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process

from fencepost.analysis.report.layout import CommandLine
from fencepost.analysis.verdicts import FAIL
from fencepost.base.trace.events import PhaseBegan, RecordAcknowledged, StepEnded, StepFired, Traced
from fencepost.cli.runs.screen import ProgressLine, shown

SHORT = """
lab: v1
name: short
duration: 3s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {t: {partitions: 1, replication-factor: 1}}}
clients: {p1: {produce: t, rate: 20/s}}
expect: [{id: durable, finally: no-lost-acks}]
"""


def test_progress_shows_time_faults_and_acknowledgements() -> None:
    progress = ProgressLine(60_000_000)
    progress.on_event(Traced(1_000_000, "lab", PhaseBegan("faults")))
    progress.on_event(Traced(9_000_000, "lab", StepFired("crash", "kill", ("b1",))))
    progress.on_event(Traced(9_000_000, "p1", RecordAcknowledged("t", 0, "a", 0)))
    assert progress.line(11_000_000) == "10 of 60 s · kill b1 · 1 acknowledged"
    progress.on_event(Traced(12_000_000, "lab", StepEnded("crash", "healed")))
    assert "nothing broken" in progress.line(12_000_000)


@pytest.mark.thorough
@pytest.mark.live
def test_lines_are_coloured_and_wrapped_only_in_a_terminal(tmp_path: Path) -> None:
    (tmp_path / "short.yaml").write_text(SHORT)
    command = [sys.executable, "-m", "fencepost", "run", "short.yaml", "--no-report"]
    piped = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True, timeout=60)
    assert "\033" not in piped.stdout + piped.stderr
    ours, theirs = pty.openpty()
    environment = {**os.environ, "COLUMNS": "60"}
    environment.pop("NO_COLOR", None)
    subprocess.run(command, cwd=tmp_path, env=environment, stdout=theirs, stderr=theirs, check=True, timeout=60)
    os.close(theirs)
    seen = b""
    try:
        while part := os.read(ours, 65536):
            seen += part
    except OSError:
        pass  # how Linux reports that the other end is closed
    text = seen.decode()
    assert "acknowledged\r" in text or "acknowledged" in text.split("  seed ")[0]
    assert "\033[32mPASS: 4 checks hold" in text
    plain = re.sub(r"\033\[[0-9;]*[mK]", "", text.partition("  seed ")[2])
    assert all(len(line) <= 60 or " " not in line.strip() for line in plain.splitlines())


def test_color_depends_on_the_verdict_and_not_on_the_words(monkeypatch) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert shown("PASS: a note", "", "  ✖ durable") == "PASS: a note\n\n\033[31m  ✖ durable\033[0m"
    assert shown("FAIL: check durable failed.", verdict=FAIL).startswith("\033[31m")


def test_a_long_replay_command_fits_the_terminal_and_can_be_pasted(monkeypatch) -> None:
    words = ["fencepost", "run", "Ann's  outage.yaml", *["--set", "steps/back/after=crash + 2s"] * 4]
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    text = shown(CommandLine("replay", shlex.join(words)))
    assert max(map(len, text.splitlines())) <= 80
    pasted = subprocess.check_output(text.replace("replay:", r"printf '%s\n'"), shell=True, text=True)
    assert pasted.splitlines() == words


@pytest.mark.thorough
def test_command_names_of_other_tools_get_a_suggestion() -> None:
    rejected = run_in_process("stop")
    assert rejected.returncode == 2
    assert "Did you mean 'down'?" in rejected.stderr


@pytest.mark.thorough
def test_ui_opens_the_run_that_was_just_saved(tmp_path: Path, monkeypatch) -> None:
    opened: list[dict[str, str]] = []
    monkeypatch.setattr("fencepost.cli.clusters.ui.serve_page", opened.append)
    (tmp_path / "short.yaml").write_text(SHORT)
    assert run_in_process("run", "short.yaml", "--ui", directory=tmp_path).returncode == 0
    (result,) = tmp_path.glob("runs/short/*/result.json")
    assert [tmp_path / page["run"] for page in opened] == [result.parent]
