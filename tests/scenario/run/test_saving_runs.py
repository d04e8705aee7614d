"""A saved run has the same content with and without frames, and when compressed."""

import base64
import gzip
import json
from dataclasses import replace
from unittest.mock import Mock

import pytest
import typer

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.report.html import replay
from fencepost.analysis.report.html.replay import replay_of
from fencepost.base.trace.events import RecordConsumed
from fencepost.base.trace_lines import decode_lines
from fencepost.cli.experiments.check import check
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.single_run import run_and_save
from fencepost.lab.errors import LabError
from fencepost.lab.output_files import write_own
from fencepost.lab.text_files import file_lines
from fencepost.scenario import RunFolder, make_plan, read_document, run_in_simulation
from fencepost.scenario.run.output import run_files, run_folder
from fencepost.scenario.run.output.message_log import MessageLog
from fencepost.ui.jobs.run_jobs import play
from fencepost.ui.runs.sources import Source

SCENARIO = """
lab: v1
name: saved
duration: 4s
cluster:
  profile: fast
  brokers: 3
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {t: {partitions: 2, replication-factor: 3}}
clients:
  p1: {produce: t, rate: 20/s, acks: 1}
  r1: {consume: t, group: g}
steps: [{id: crash, at: 1s, kill: leader(t-0), for: 2s}]
"""


@pytest.fixture(scope="module")
def finished():
    plan, messages = make_plan(read_document(SCENARIO)), []
    return plan, run_in_simulation(plan, 1, "", on_message=messages.append), messages


def frames_of(packed):
    head, *batches, summary, end = map(json.loads, gzip.decompress(base64.b64decode(packed)).splitlines())
    assert "head" in head and "summary" in summary and "end" in end
    return [frame for batch in batches for frame in batch["steps"]]


@pytest.mark.thorough
def test_saving_a_run_does_not_change_it(finished, tmp_path):
    plan, run, messages = finished
    again = run_and_save("sim", plan, 1, "", SavedRuns.of(tmp_path, plan, 1, has_variants=False))
    assert replace(again.result, wall_s=run.result.wall_s) == run.result
    assert run.trace == decode_lines((tmp_path / "events.jsonl").read_bytes())
    assert decode_lines((tmp_path / "messages.jsonl").read_bytes()) == messages
    expected = replay_of(run.result, plan.document, run.trace, messages)
    played = base64.b64encode((tmp_path / run_folder.PLAYED_FILE).read_bytes())
    assert frames_of(played) == frames_of(expected.packed)


EVENTFUL = [
    "cluster/topics/t/records=5",
    "clients/r2={consume: t}",
    "cluster/topics/gone={partitions: 1}",
    "clients/p2={produce: gone, rate: 20/s, count: 45, library: java, config: {max.block.ms: 500}}",
    "steps=[{id: one, at: 1s, produce: {topic: t, count: 2}}, {id: delete, at: 2s, delete-topic: gone}]",
]


@pytest.mark.thorough
@pytest.mark.extended_except("eventful")
@pytest.mark.parametrize("changes", [[], EVENTFUL], ids=["plain", "eventful"])
def test_report_from_the_model_of_the_checks_equals_that_of_the_saved_trace(changes, monkeypatch):
    plan, saved, applied, apply = make_plan(read_document(SCENARIO), None, changes), Mock(), [], TraceModel.apply
    monkeypatch.setattr(TraceModel, "apply", lambda model, *events: (applied.extend(events), apply(model, *events)))
    run = run_and_save("sim", plan, 1, "", saved)
    (_, _, messages), shared = saved.add.call_args.args, saved.add.call_args.kwargs["replay"]
    assert applied == run.trace, "each event is applied once"
    assert shared == replay_of(run.result, plan.document, run.trace, messages)
    assert replace(run_in_simulation(plan, 1, "").result, wall_s=run.result.wall_s) == run.result


@pytest.mark.thorough
def test_verdict_is_shown_before_the_report_is_built_and_a_closed_pipe_loses_no_run(finished, tmp_path, monkeypatch):
    plan, run, _ = finished
    monkeypatch.setattr("fencepost.cli.runs.single_run.run_in", lambda *_, **__: run)

    def show(finished):
        assert finished.result is run.result and not list(tmp_path.iterdir())
        raise BrokenPipeError

    with pytest.raises(BrokenPipeError):
        run_and_save("sim", plan, 1, "", SavedRuns.of(tmp_path, plan, 1, has_variants=False), show=show)
    assert (tmp_path / run_folder.PLAYED_FILE).exists()


@pytest.mark.thorough
def test_only_a_run_beyond_the_limit_has_a_report_without_frames(finished, monkeypatch):
    plan, run, messages = finished
    monkeypatch.setattr(replay, "PLAYED_EVENTS_MAX", len(run.trace))
    full = replay_of(run.result, plan.document, run.trace, messages)
    assert full.has_frames and frames_of(full.packed)
    monkeypatch.setattr(replay, "PLAYED_EVENTS_MAX", len(run.trace) - 1)
    saved = Mock()
    run_and_save("sim", plan, 1, "", saved)
    for dropped in (replay_of(run.result, plan.document, run.trace, messages), saved.add.call_args.kwargs["replay"]):
        assert (dropped.has_frames, frames_of(dropped.packed), dropped.metric_rows) == (False, [], full.metric_rows)


@pytest.mark.thorough
@pytest.mark.parametrize("folder", [".", "missing"])
def test_messages_in_a_temporary_file_change_neither_the_run_nor_its_frames(finished, tmp_path, monkeypatch, folder):
    plan, run, messages = finished
    monkeypatch.setattr("fencepost.scenario.run.output.message_log._BLOCK_SIZE", 50)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / folder))
    again = run_and_save("sim", plan, 1, "", SavedRuns.of(tmp_path, plan, 1, has_variants=False))
    assert again.result.trace_hash == run.result.trace_hash
    assert (tmp_path / run_folder.MESSAGES_FILE).read_text().count("\n") == len(list(messages))
    expected = replay_of(run.result, plan.document, run.trace, messages)
    played = base64.b64encode((tmp_path / run_folder.PLAYED_FILE).read_bytes())
    assert frames_of(played) == frames_of(expected.packed) != []


@pytest.mark.thorough
def test_run_has_no_verdict_after_a_subscriber_raised_an_error_in_a_background_task(finished, monkeypatch):
    monkeypatch.setattr("fencepost.scenario.run.checks.observer._BATCH_SIZE", 10)  # each sample processes the backlog
    errors = [RuntimeError("a bug in a fold")]

    def on_consumed(traced, event):
        if traced.time_us > 2_000_000 and errors:
            raise errors.pop()

    with pytest.raises(RuntimeError, match="a bug in a fold"):
        run_in_simulation(
            finished[0], 1, "", on_model=lambda model: model.subscribe({RecordConsumed.kind: on_consumed})
        )


@pytest.mark.thorough
def test_a_compressed_run_opens_like_a_plain_one(finished, tmp_path, monkeypatch, capfd):
    plan, run, messages = finished
    monkeypatch.setattr(run_folder, "PLAIN_EVENTS_MAX", 0)
    monkeypatch.setattr(run_files, "_BATCH_SIZE", 100)
    monkeypatch.setattr("gc.set_threshold", lambda _: None)
    plain, packed = tmp_path / "plain", tmp_path / "packed"
    RunFolder(plain, has_variants=False).add(plan, run, messages)
    RunFolder(packed, has_variants=False, may_compress=True).add(plan, run, messages)
    for name in ("events.jsonl", "messages.jsonl", "operations.jsonl"):
        assert gzip.decompress((packed / f"{name}.gz").read_bytes()) == (plain / name).read_bytes()
    outputs = []
    for folder in (plain, packed):
        (folder / run_folder.PLAYED_FILE).unlink()  # so that the events are read
        print(play({"query": Source(run=str(folder)).query}, print))
        with pytest.raises(typer.Exit) as stop:
            check(folder, as_json=True)
        outputs.append((stop.value.exit_code, capfd.readouterr().out.replace(str(folder), "")))
    assert outputs[0] == outputs[1] and outputs[0][0] == 0


@pytest.mark.thorough
@pytest.mark.parametrize(("excess", "name"), [(0, "events.jsonl"), (1, "events.jsonl.gz")])
def test_messages_do_not_count_towards_the_limit_of_plain_files(finished, tmp_path, monkeypatch, excess, name):
    plan, run, messages = finished
    monkeypatch.setattr(run_folder, "PLAIN_EVENTS_MAX", len(run.trace) - excess)
    RunFolder(tmp_path, has_variants=False, may_compress=True).add(plan, run, messages)
    assert [path.name for path in tmp_path.glob("events.*")] == [name]


@pytest.mark.thorough
def test_messages_are_compressed_and_complete_without_a_temporary_directory(finished, monkeypatch):
    monkeypatch.setattr("fencepost.scenario.run.output.message_log._BLOCK_SIZE", 100)
    monkeypatch.setattr("tempfile.tempdir", "/no/such/directory")
    saved = Mock()
    run_and_save("sim", finished[0], 1, "", saved)
    _, _, messages = saved.add.call_args.args
    assert list(messages) == finished[2] and next(iter(messages)) is not next(iter(messages))


@pytest.mark.thorough
@pytest.mark.parametrize("count", [0, 1, 100, 250])
def test_a_message_log_is_saved_like_a_list_of_its_messages(finished, tmp_path, monkeypatch, count):
    monkeypatch.setattr("fencepost.scenario.run.output.message_log._BLOCK_SIZE", 100)
    messages, log = finished[2][:count], MessageLog()
    for traced in messages:
        log.append(traced)
    run_files.write_events(tmp_path / "log", log, compress=False)
    run_files.write_events(tmp_path / "list", messages, compress=False)
    assert (tmp_path / "log").read_bytes() == (tmp_path / "list").read_bytes()
    assert (len(list(log)), bool(log)) == (count, count > 0)


@pytest.mark.parametrize("content", [b"plain text", gzip.compress(b"line\n" * 100)[:-6]], ids=["plain", "truncated"])
def test_a_damaged_gzip_file_is_rejected(tmp_path, content):
    path = tmp_path / "operations.jsonl.gz"
    path.write_bytes(content)
    with pytest.raises(LabError, match="not a valid gzip file"):
        list(file_lines(path))


@pytest.mark.thorough
def test_restarted_broker_does_not_count_as_leader_until_it_serves():
    changes = [
        "cluster/profile=kafka",
        "duration=15s",
        "clients=null",
        "steps=[{at: 1s, id: off, kill: brokers, for: 1s}]",
    ]
    result = run_in_simulation(make_plan(read_document(SCENARIO), None, changes), 1, "").result
    assert result.leaderless_s > 5
    assert result.leaderless_s == pytest.approx(result.topics[0].unreadable_s, abs=0.1)


@pytest.mark.thorough
def test_a_compressed_trace_gives_the_same_result_and_report(finished, monkeypatch):
    plan, run, _ = finished
    events, report = list(run.trace), replay_of(run.result, plan.document, run.trace)
    monkeypatch.setattr("fencepost.base.trace.selection._BLOCK_SIZE", 100)
    again = run_in_simulation(plan, 1, "")
    assert again.trace == events and again.trace[0] is not next(iter(again.trace))
    assert replay_of(replace(again.result, wall_s=run.result.wall_s), plan.document, again.trace) == report


@pytest.mark.thorough
def test_commands_that_start_in_the_same_second_get_their_own_folders(finished, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("time.strftime", lambda _: "now")
    folders = [SavedRuns.of(None, finished[0], 1, has_variants=False).place.name for _ in range(3)]
    assert folders == ["now-1", "now-1-2", "now-1-3"]


@pytest.mark.thorough
def test_saving_into_a_used_folder_removes_the_files_of_the_earlier_run(finished, tmp_path):
    plan, run, _ = finished
    for name in ("messages.jsonl", "events.jsonl.gz"):
        write_own(tmp_path / name, "stale")
    run_folder.RunFolder(tmp_path, has_variants=False).add(plan, run)
    assert [path.name for path in tmp_path.iterdir() if path.read_bytes() == b"earlier"] == []
