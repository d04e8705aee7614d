"""`fencepost check` reports anomalies and whether they are permitted, and rejects invalid histories."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from tests.analysis.outcomes.checker.histories import Row, lines_of, poll, send
from tests.cli.command_line import ROOT, Shell
from tests.cli.in_process import run_in_process

from fencepost.analysis.outcomes.findings import ANOMALIES

LOST = [*send("p1", "a", 0), *send("p1", "b", 1), *poll("r", (0, "a"), final=True)]
SOUND = [*send("p1", "a", 0), *poll("r", (0, "a"), final=True)]
ONE_ACK: Row = {"type": "setting", "clients": {"p1": {"acks": "1"}}}


def written(folder: Path, rows: list[Row]) -> str:
    file = folder / "history.jsonl"
    file.write_text("\n".join(lines_of(rows)) + "\n")
    return str(file)


@pytest.mark.thorough
def test_history_without_anomalies_exits_with_zero(tmp_path: Path) -> None:
    done = run_in_process("check", written(tmp_path, SOUND))
    assert done.returncode == 0, done.stderr
    assert "no anomaly" in done.stdout


@pytest.mark.thorough
def test_byte_order_mark_is_accepted(tmp_path: Path) -> None:
    file = Path(written(tmp_path, SOUND))
    file.write_text(file.read_text(), encoding="utf-8-sig")
    assert run_in_process("check", str(file)).returncode == 0


@pytest.mark.thorough
def test_unpermitted_loss_exits_with_one(tmp_path: Path) -> None:
    done = Shell(tmp_path).run("check", written(tmp_path, LOST))
    assert done.returncode == 1, done.stderr
    assert re.search(r"unseen +1 +not permitted: Fencepost found no cause", done.stdout)
    assert "first: b was acknowledged to p1 at k-0@1 and is gone" in done.stdout


@pytest.mark.thorough
def test_acks_1_in_the_history_permits_loss(tmp_path: Path) -> None:
    done = run_in_process("check", written(tmp_path, [ONE_ACK, *LOST]), "--json")
    assert done.returncode == 0, done.stderr
    (anomaly,) = json.loads(done.stdout)["anomalies"]
    assert anomaly["permitted"]
    assert anomaly["sentence"].startswith("1 acknowledged record lost: permitted, acks=1")


@pytest.mark.thorough
def test_options_supply_settings_that_the_history_omits(tmp_path: Path) -> None:
    history = written(tmp_path, LOST)
    assert run_in_process("check", history, "--acks", "1").returncode == 0
    assert run_in_process("check", history, "--acks", "all").returncode == 1
    assert run_in_process("check", history, "--power-losses", "1").returncode == 0
    assert run_in_process("check", history, "--power-losses", "1", "--min-insync-replicas", "2").returncode == 1


@pytest.mark.thorough
def test_a_history_without_a_final_reading_is_inconclusive(tmp_path: Path) -> None:
    done = run_in_process("check", written(tmp_path, SOUND[:2]))
    assert done.returncode == 3
    assert "final" in done.stdout


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("{}\n", "line 1: 'process' must name the client"),
        ('{"type": "setting", "clients": {"p1": {"ack": 1}}}\n', "clients/p1: unknown config 'ack'"),
        ('{"type": "setting", "topics": {"t": {"min.insync.replicas": "2"}}}\n', "min.insync.replicas must be a whole"),
        (b"\xff\n", "line 1, is not UTF-8"),
        (None, "cannot be read"),
    ],
)
def test_invalid_history_is_rejected_with_its_location(tmp_path: Path, text: str | bytes | None, problem: str) -> None:
    file = tmp_path / "history.jsonl"
    if text is not None:
        file.write_bytes(text.encode() if isinstance(text, str) else text)
    done = run_in_process("check", str(file))
    assert done.returncode == 2
    assert problem in done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.thorough
def test_documented_example_matches_the_output(tmp_path: Path) -> None:
    page = (ROOT / "docs/reference/history.md").read_text()
    shown = page.split("$ cat history.jsonl\n")[1].split("```")[0]
    history, verdict = shown.split("$ fencepost check history.jsonl\n")
    file = tmp_path / "history.jsonl"
    file.write_text(history)
    output = run_in_process("check", str(file)).stdout.replace(str(file), "history.jsonl")
    assert output == verdict


def test_the_documentation_lists_every_anomaly_as_the_code_defines_it() -> None:
    page = (ROOT / "docs/reference/history.md").read_text()
    assert dict(re.findall(r"^\| `([a-z0-9-]+)` \| (.*) \|$", page.split("## Anomalies")[1], re.MULTILINE)) == ANOMALIES


@pytest.mark.parametrize("name", ["replication.factor", "min.insync.replicas", "delete.retention.ms"])
def test_null_is_rejected_for_a_number_that_cannot_be_unlimited(tmp_path: Path, name: str) -> None:
    done = run_in_process("check", written(tmp_path, [{"type": "setting", "default-topic": {name: None}}, *LOST]))
    assert done.returncode == 2
    assert f"line 1: default-topic/{name} must be a whole number" in done.stderr
    assert "not null; omit it for the default" in done.stderr


def test_null_means_unlimited_retention(tmp_path: Path) -> None:
    topic = dict.fromkeys(("retention.ms", "retention.bytes", "flush.messages"))
    done = run_in_process("check", written(tmp_path, [{"type": "setting", "default-topic": topic}, *SOUND]))
    assert done.returncode == 0, done.stderr
