"""Wrong or excessive input gets a message at once, and names cannot control the terminal."""

import json
import signal
from concurrent.futures import Executor
from types import SimpleNamespace

import pytest
import typer
from confluent_kafka import KafkaError
from tests.scenario.study.sweep_runs import planned
from typer.testing import CliRunner

from fencepost.cli.experiments.test import register
from fencepost.cli.runs.screen import shown
from fencepost.cli.show import print_error, say, show_lines, show_table
from fencepost.lab.errors import LabError
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.scenario import ScenarioError, make_plan, read_document
from fencepost.scenario.study.pools.process_pool import ProcessPool
from fencepost.tools.records.record_source import report_error


def scenario(topic="", producer="", consumer="", more=""):
    return read_document(f"""
lab: v2
name: typed
cluster: {{topics: {{orders: {{{topic}}}}}}}
clients:
  p: {{produce: orders, {producer}}}
  c: {{consume: orders, group: g, {consumer}}}
{more}
""")


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"topic": "partitions: [1, 2]"}, "orders/partitions: write a whole number"),
        ({"producer": "count: []"}, "p/count: write a whole number"),
        ({"producer": "poison: [[1]]"}, "p/poison/0: write a whole number"),
        ({"producer": "count: [1], acks: 2"}, "p/count: write a whole number"),
        ({"consumer": "config: {group.instance.id: pod/0}"}, "config/group.instance.id: 'pod/0'"),
        ({"producer": "rate: 1000001/s"}, "at most 1000000/s"),
        ({"more": "steps: [{at: 1s, reconfigure: {client: p, rate: 1001/ms}}]"}, "at most 1000000/s"),
        ({"more": "steps: [{every: 999us, note: a}]"}, "1ms or more"),
        ({"more": "sweep: {seeds: 1000001}"}, "1000000 or less"),
    ],
)
def test_problem_is_named(keys, message):
    with pytest.raises(ScenarioError, match=message):
        make_plan(scenario(**keys))


def test_values_at_the_limits_are_accepted():
    keys = {"consumer": "config: {group.instance.id: pod-0.eu_1}", "more": "steps: [{every: 1ms, note: a}]"}
    plan = make_plan(scenario(producer="rate: 1000000/s, count: 5", **keys))
    assert plan.steps[0].every.period_us == 1000


def test_invalid_list_is_not_told_to_be_a_number():
    with pytest.raises(ScenarioError) as raised:
        make_plan(scenario(producer="keys: [a, {b: c}]"))
    assert [problem.partition(":")[0] for problem in raised.value.problems] == ["clients/p/keys/1"]


def test_seeds_without_a_sweep_have_a_limit():
    assert planned(document=scenario(), seeds=SEEDS_MAX).run_count == SEEDS_MAX
    with pytest.raises(ScenarioError, match="1,000,000 seeds"):
        planned(document=scenario(), seeds=10**30)


@pytest.mark.parametrize(
    "show",
    [
        say,
        print_error,
        lambda text: show_lines([text]),
        lambda text: show_table(["NAME"], [[text]]),
        lambda text: print(shown(text)),
    ],
)
def test_control_characters_are_escaped(capsys, show):
    show("Zoë\t\x1b]0;title\x07\r\x9b")
    assert "Zoë\t\\x1b]0;title\\x07\\r\\x9b\n" in "".join(capsys.readouterr())


def test_consumer_continues_after_the_poll_interval_but_not_after_a_denial():
    said = []
    report_error(KafkaError(KafkaError._MAX_POLL_EXCEEDED), set(), said.append)
    assert said[0].endswith("joining the group again.")
    with pytest.raises(LabError, match="GROUP_AUTHORIZATION_FAILED"):
        report_error(KafkaError(KafkaError.GROUP_AUTHORIZATION_FAILED), set(), said.append)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("flags", "listed", "omitted"),
    [
        ("", {"rolling-restart", "leader-loss"}, set()),
        ("--quick", {"leader-loss"}, {"rolling-restart", "aborted-input"}),
        ("--quick --guarantee exactly-once", {"aborted-input"}, {"rolling-restart"}),
        ("--only rolling-restart", {"baseline", "rolling-restart"}, {"leader-loss"}),
        ("--skip leader-loss", {"rolling-restart"}, {"leader-loss"}),
    ],
)
def test_list_shows_the_selected_schedules(tmp_path, monkeypatch, flags, listed, omitted):
    monkeypatch.chdir(tmp_path)
    app = typer.Typer()
    register(app)
    result = CliRunner().invoke(app, ["--list", "--json", *flags.split()], catch_exceptions=False)
    names = {schedule["name"] for schedule in json.loads(result.stdout)}
    assert names & (listed | omitted) == listed


def test_interrupt_waits_until_a_starting_worker_is_known(monkeypatch):
    started = []

    def submit(*_):
        signal.raise_signal(signal.SIGINT)
        started.append("worker")

    executor = SimpleNamespace(submit=submit, shutdown=Executor().shutdown)
    monkeypatch.setattr(ProcessPool, "_new_executor", lambda _: executor)
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
    try:
        with pytest.raises(KeyboardInterrupt):
            next(ProcessPool(1).map_unordered(print, [()]))
    finally:
        signal.signal(signal.SIGINT, before)
    assert started == ["worker"]
