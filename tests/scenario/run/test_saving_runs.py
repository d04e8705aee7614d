"""A saved run has the same content whether its report is built during or after the run, and when compressed."""

import base64
import gzip
import json
import sys
from contextlib import closing
from dataclasses import replace

import pytest
import typer

from fencepost.analysis.report import boil_down
from fencepost.analysis.report.html import page
from fencepost.cli.scenarios.check import check
from fencepost.cli.scenarios.saved_runs import SavedRuns
from fencepost.lab.errors import LabError
from fencepost.lab.text_files import file_lines
from fencepost.scenario import RunFolder, make_plan, read_document, run_in_simulation
from fencepost.scenario.run import observer, recorder, run_files, run_folder
from fencepost.scenario.run.recorder import Recorder
from fencepost.ui.run_jobs import play
from fencepost.ui.sources import Source

SCENARIO = """
lab: v1
name: saved
duration: 4s
cluster: {profile: fast, brokers: 3, controllers: 1, topics: {t: {partitions: 2, replication-factor: 3}}}
clients:
  p1: {produce: t, rate: 20/s, acks: 1}
  r1: {consume: t, group: g}
steps: [{id: crash, at: 1s, kill: leader(t-0), for: 2s}]
"""


@pytest.fixture(scope="module")
def finished():
    plan, messages = make_plan(read_document(SCENARIO)), []
    return plan, run_in_simulation(plan, 1, "", on_message=messages.append), messages


@pytest.fixture
def record(finished, monkeypatch):
    monkeypatch.setattr("os.cpu_count", lambda: 2)
    monkeypatch.setattr(recorder, "_BATCH_SIZE", 100)
    monkeypatch.setattr(observer, "_BATCH_SIZE", 10)
    monkeypatch.setattr(recorder, "_EVENTS_MIN", 0)
    plan, run, _ = finished

    def run_through(estimate=plan):
        with closing(Recorder(estimate, 1)) as recording:
            again = run_in_simulation(plan, 1, "", on_message=recording.on_message, tap=recording.tap)
            assert replace(again.result, wall_s=run.result.wall_s) == run.result, "recording must not affect the checks"
            return recording.messages, recording.finish(run)

    return run_through


def unpacked(report):
    head, *batches, end = map(json.loads, gzip.decompress(base64.b64decode(report.packed)).splitlines())
    return replace(report, packed=""), head, [frame for batch in batches for frame in batch["steps"]], end


def test_report_built_in_background_matches_report_built_afterwards(finished, record):
    plan, run, messages = finished
    replay = record()[1].replay.result()
    early = boil_down(run.result, plan.document, run.trace, replay=replay)
    assert early.packed is replay.packed
    assert unpacked(early) == unpacked(boil_down(run.result, plan.document, run.trace, messages))


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("_WORKER", (sys.executable, "-c", "raise SystemExit(1)")),
        ("_WORKER", ("/no/such/python",)),
        ("_EVENTS_MIN", 10**9),
    ],
    ids=["crashed", "missing", "short"],
)
def test_without_a_worker_the_report_is_left_to_the_caller(record, monkeypatch, name, value):
    monkeypatch.setattr(recorder, name, value)
    assert record()[1].replay.result() is None


@pytest.mark.parametrize("duration", ["2s", "60s"], ids=["longer than estimated", "estimated"])
def test_a_long_run_is_sampled_from_the_state_of_its_checks(finished, record, monkeypatch, duration):
    plan, run, _ = finished
    monkeypatch.setattr(recorder, "PLAYED_EVENTS_MAX", len(run.trace) - 1)
    monkeypatch.setattr(recorder, "_RELIABLE_FROM", 2)
    replay = record(make_plan(plan.document, None, [f"duration={duration}", "steps=[]"]))[1].replay.result()
    early = boil_down(run.result, plan.document, run.trace, replay=replay)
    assert early.metric_rows is replay.metric_rows
    assert early == replace(boil_down(run.result, plan.document, run.trace), packed="")


def test_incomplete_samples_are_not_used(finished, record, monkeypatch):
    plan, run, _ = finished
    monkeypatch.setattr(recorder, "PLAYED_EVENTS_MAX", len(run.trace) - 1)
    monkeypatch.setattr(recorder, "_SAMPLE_US", 1)
    monkeypatch.setattr(recorder, "_RELIABLE_FROM", 0)
    assert record(make_plan(plan.document, None, ["duration=1ms", "steps=[]"]))[1].replay.result() is None


def test_a_run_that_is_shorter_than_estimated_does_not_lose_its_frames(finished, record, monkeypatch):
    plan, run, _ = finished
    monkeypatch.setattr(recorder, "PLAYED_EVENTS_MAX", len(run.trace))
    assert record(make_plan(plan.document, None, ["duration=60s"]))[1].replay.result() is None


def test_a_long_run_has_the_same_report_without_frames(finished, monkeypatch):
    plan, run, _ = finished
    full = boil_down(run.result, plan.document, run.trace)
    monkeypatch.setattr(page, "PLAYED_EVENTS_MAX", 0)
    assert boil_down(run.result, plan.document, run.trace) == replace(full, packed="")


def test_a_compressed_run_opens_like_a_plain_one(finished, record, tmp_path, monkeypatch, capfd):
    plan, run, messages = finished
    monkeypatch.setattr(run_folder, "PLAYED_EVENTS_MAX", 0)
    monkeypatch.setattr(run_files, "_BATCH_SIZE", 100)
    monkeypatch.setattr("gc.disable", lambda: None)
    plain, packed = tmp_path / "plain", tmp_path / "packed"
    RunFolder(plain, has_variants=False).add(plan, run, messages)
    RunFolder(packed, has_variants=False, may_compress=True).add(plan, run, *record())
    RunFolder(tmp_path / "recorded", has_variants=False).add(plan, run, *record())
    for name in ("events.jsonl", "messages.jsonl", "operations.jsonl"):
        assert gzip.decompress((packed / f"{name}.gz").read_bytes()) == (plain / name).read_bytes()
        assert (tmp_path / "recorded" / name).read_bytes() == (plain / name).read_bytes()
    outputs = []
    for folder in (plain, packed):
        (folder / run_folder.PLAYED_FILE).unlink()  # so that the events are read
        print(play({"query": Source(run=str(folder)).query}, print))
        with pytest.raises(typer.Exit) as stop:
            check(folder, as_json=True)
        outputs.append((stop.value.exit_code, capfd.readouterr().out.replace(str(folder), "")))
    assert outputs[0] == outputs[1] and outputs[0][0] == 0


@pytest.mark.parametrize("is_writable", [True, False])
def test_encoded_events_are_complete_with_and_without_a_temporary_file(finished, tmp_path, monkeypatch, is_writable):
    monkeypatch.setattr(run_files, "_MEMBERS_IN_MEMORY", 3)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path if is_writable else tmp_path / "missing"))
    events, encoded = list(finished[1].trace)[:1000], run_files.EncodedEvents()
    for end in range(100, 1001, 100):
        encoded.add(events[end - 100 : end])
        assert list(encoded) == events[:end]
    assert len(encoded._members) == (1 if is_writable else 10)


@pytest.mark.parametrize("content", [b"plain text", gzip.compress(b"line\n" * 100)[:-6]], ids=["plain", "truncated"])
def test_a_damaged_gzip_file_is_rejected(tmp_path, content):
    path = tmp_path / "operations.jsonl.gz"
    path.write_bytes(content)
    with pytest.raises(LabError, match="not a valid gzip file"):
        list(file_lines(path))


def test_restarted_broker_does_not_count_as_leader_until_it_serves():
    changes = [
        "cluster/profile=kafka",
        "duration=15s",
        "clients={}",
        "steps=[{at: 1s, id: off, kill: brokers, for: 1s}]",
    ]
    result = run_in_simulation(make_plan(read_document(SCENARIO), None, changes), 1, "").result
    assert result.leaderless_s > 5
    assert result.leaderless_s == pytest.approx(result.topics[0].unreadable_s, abs=0.1)


def test_a_compressed_trace_gives_the_same_result_and_report(finished, monkeypatch):
    plan, run, _ = finished
    events, report = list(run.trace), boil_down(run.result, plan.document, run.trace)
    monkeypatch.setattr("fencepost.base.trace.selection._BLOCK_SIZE", 100)
    again = run_in_simulation(plan, 1, "")
    assert again.trace == events and again.trace[0] is not next(iter(again.trace))
    assert boil_down(replace(again.result, wall_s=run.result.wall_s), plan.document, again.trace) == report


def test_commands_that_start_in_the_same_second_get_their_own_folders(finished, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("time.strftime", lambda _: "now")
    folders = [SavedRuns.of(None, finished[0], 1, has_variants=False).place.name for _ in range(3)]
    assert folders == ["now-1", "now-1-2", "now-1-3"]


def test_saving_into_a_used_folder_removes_the_files_of_the_earlier_run(finished, tmp_path):
    plan, run, _ = finished
    for name in ("messages.jsonl", "events.jsonl.gz"):
        (tmp_path / name).write_text("earlier")
    run_folder.RunFolder(tmp_path, has_variants=False).add(plan, run)
    assert [path.name for path in tmp_path.iterdir() if path.read_bytes() == b"earlier"] == []
