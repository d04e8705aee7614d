"""Option parsing, help, error messages and exit codes of the command line."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.cli.command_line import Shell, run_in_home

from fencepost.cli.command_list import COMMANDS
from fencepost.cli.options import properties
from fencepost.lab import LabError, TopicSpec, layout, numbered_cluster
from fencepost.lab.faults.parsing import duration_us, fault_request
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.scenario.library import known_scenario

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize(
    ("text", "microseconds"),
    [("300ms", 300_000), ("1.5s", 1_500_000), ("2m", 120_000_000), ("500us", 500), ("1h", 3_600_000_000)],
)
def test_duration_units_are_parsed(text: str, microseconds: int) -> None:
    assert duration_us(text, "--for") == microseconds


@pytest.mark.parametrize("text", ["300", "s", "-1s", "1 fortnight", ""])
def test_invalid_duration_is_rejected(text: str) -> None:
    with pytest.raises(LabError, match="not a duration"):
        duration_us(text, "--for")


def test_rate_accepts_percentage_or_fraction() -> None:
    def share(text: str) -> float:
        return fault_request("drop", "b1 -> b2", {"rate": text})["settings"]["rate"]

    assert [share("20%"), share("0.2"), share("100%")] == [0.2, 0.2, 1.0]
    for text in ("120%", "-1%", "some"):
        with pytest.raises(LabError, match="not a fraction"):
            share(text)


@pytest.mark.thorough
def test_new_writes_a_valid_scenario_and_never_overwrites(tmp_path: Path) -> None:
    wanted = tmp_path / "My outage.yaml"
    assert run_in_home(tmp_path, "new", str(wanted)).returncode == 0
    assert "name: my-outage" in wanted.read_text()
    check = run_in_home(tmp_path, "validate", str(wanted))
    assert (check.returncode, check.stdout) == (0, f"{wanted}: sound, with 1 variant\n")
    again = run_in_home(tmp_path, "new", str(wanted))
    assert again.returncode == 2
    assert "already exists" in again.stderr


@pytest.mark.thorough
def test_schema_covers_every_fault_in_the_catalogue(tmp_path: Path) -> None:
    schema = json.loads(run_in_home(tmp_path, "schema").stdout)
    catalogue = json.loads(run_in_home(tmp_path, "faults", "--catalogue", "--json").stdout)
    step = schema["$defs"]["Step"]["properties"]
    assert all(fault["verb"] in step for fault in catalogue)
    assert step["kill"]["description"].startswith("kill a node or client")
    assert "torn-write" in run_in_home(tmp_path, "faults", "--catalogue").stdout


def test_every_command_module_is_listed() -> None:
    package = ROOT / "cluster" / "fencepost" / "cli"
    files = (path for path in package.rglob("*.py") if path.parent.name != "scripts")  # those are the image's
    commands = {path.stem.rstrip("_").replace("_", "-") for path in files if "\ndef register(" in path.read_text()}
    assert commands == set(COMMANDS)


@pytest.mark.thorough
def test_help_names_every_command_on_one_screen(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    shown = run_in_home(tmp_path, "--help").stdout
    listing = shown.partition("Show this message and exit.")[2]
    described = re.findall(r"^  ([a-z-]+)  +[A-Z]", listing, flags=re.MULTILINE)
    named = re.findall(r"[a-z-]+", " ".join(re.findall(r"^  (?:Also: )?([a-z, -]+)$", listing, flags=re.MULTILINE)))
    assert sorted([*described, *named]) == sorted(COMMANDS)
    assert len(shown.splitlines()) <= 45


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["run", "test"])
def test_help_begins_with_an_example_and_ten_options(tmp_path: Path, command: str) -> None:
    _, _, example, _, options, *_ = run_in_home(tmp_path, command, "--help").stdout.split("\n\n")
    assert example.startswith(f"Example:\n  fencepost {command} ")
    assert len(re.findall(r"^  -", options, flags=re.MULTILINE)) == 10


@pytest.mark.thorough
def test_help_of_run_has_a_section_for_every_option(tmp_path: Path) -> None:
    ungrouped = run_in_home(tmp_path, "run", "--help").stdout.partition("Other options:")[2]
    assert re.findall(r"--[a-z-]+", ungrouped) == ["--help"]


@pytest.mark.thorough
def test_help_shows_no_python_type_names(tmp_path: Path) -> None:
    shown = run_in_home(tmp_path, "topics", "--help").stdout
    assert re.search(r"--partitions (N|INTEGER RANGE) ", shown)  # older versions of Typer show Click's placeholder
    assert re.findall(r"<[a-z][^>]*>", shown) == []


@pytest.mark.thorough
@pytest.mark.live
def test_unencodable_characters_are_escaped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONIOENCODING", "ascii")
    shown = Shell(tmp_path).run("learn", "1")
    assert shown.stdout.startswith("Lesson 3.2 . Replication") and "Traceback" not in shown.stderr
    lesson = known_scenario("leader-crash").path.read_text(encoding="utf-8")
    (tmp_path / "own.yaml").write_text(lesson.replace("A leader crashes", "Café"), encoding="utf-8")
    assert "Caf\\xe9" in Shell(tmp_path).run("learn", str(tmp_path / "own.yaml")).stdout


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize(("arguments", "code"), [(["scenarios"], 0), (["run", "demo", "--no-report"], 141)])
def test_closed_output_pipe_is_an_error_only_before_a_verdict(tmp_path: Path, arguments: list[str], code: int) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    environment = {**os.environ, "FENCEPOST_HOME": str(tmp_path), "PYTHONPATH": str(ROOT / "cluster")}
    command = [sys.executable, "-c", "from fencepost.cli import main; main()", *arguments]
    assert subprocess.run(command, env=environment, stdout=writer, check=False, timeout=60).returncode == code
    os.close(writer)


def test_properties_may_hold_an_equals_sign_in_their_value() -> None:
    assert properties(["a=b=c", "d="], "--config") == {"a": "b=c", "d": ""}
    with pytest.raises(LabError, match="no value"):
        properties(["a"], "--config")


def test_topic_spec_is_parsed_from_colon_syntax() -> None:
    assert TopicSpec.parse("orders") == TopicSpec("orders", 1, 1)
    assert TopicSpec.parse("orders:6") == TopicSpec("orders", 6, 1)
    assert TopicSpec.parse("orders:6:3") == TopicSpec("orders", 6, 3)
    for text in ("", ":1", "orders:x", "orders:0", "orders:1:2:3"):
        with pytest.raises(LabError, match="not a topic"):
            TopicSpec.parse(text)


def test_broker_and_controller_ids_do_not_overlap() -> None:
    spec = numbered_cluster(3, 3)
    assert dict(spec.node_ids) == {"b1": 1, "b2": 2, "b3": 3, "c1": 101, "c2": 102, "c3": 103}
    addresses = {name: NodeAddress("127.0.0.1", 1000 + number) for number, name in enumerate(spec.node_names)}
    configs = {config.name: config for config in layout(spec, addresses, "id")}
    assert configs["b1"].roles == ("broker",)
    assert [voter.node_id for voter in configs["b1"].voters] == [101, 102, 103]


def test_first_brokers_are_voters_in_combined_mode() -> None:
    spec = numbered_cluster(5, 3, combined=True)
    addresses = {name: NodeAddress("127.0.0.1", 1000 + number) for number, name in enumerate(spec.node_names)}
    roles = {config.name: config.roles for config in layout(spec, addresses, "id")}
    assert roles["b3"] == ("broker", "controller")
    assert roles["b4"] == ("broker",)


@pytest.mark.thorough_except("nonsense")
@pytest.mark.live
@pytest.mark.parametrize(
    ("arguments", "exit_code", "expected_text"),
    [
        (["ps"], 4, "No cluster called default is running.\nStart one: fencepost up."),
        (["down", "--name", "x"], 4, "No cluster called x is running.\nStart one: fencepost up --name x\n"),
        (["ps", "--name", "../x"], 2, "is not a valid cluster name"),
        (["up", "--topic", "orders:a"], 2, "name:partitions:replication-factor"),
        (["up", "-n", "1", "--topic", "orders:1:3"], 2, "needs 3 replicas, but there is 1 broker."),
        (["up", "-n", "1", "--topic", "a:1:1", "--topic", "a:2:1"], 2, "The topic a is listed twice"),
        (["up", "-n", "0"], 2, "1 to 64 brokers, not 0"),
        (["up", "-n", "-1"], 2, "1 to 64 brokers, not -1"),
        (["up", "-n", "9999999999"], 2, "1 to 64 brokers, not 9999999999"),
        (["up", "-c", "-1"], 2, "1 to 9 controllers, not -1"),
        (["up", "--profile", "slow"], 2, "--profile kafka, --profile steady or --profile fast"),
        (["up", "--config", "min.insync.replica=2"], 2, "did you mean min.insync.replicas"),
        (["up", "-n", "1", "-c", "2", "--combined"], 2, "every controller is one of the brokers"),
        (["break", "hold", "b1"], 2, "needs an arrow, such as b1 -> b2"),
        (["break", "slow", "b1 -> b2", "--latency", "1"], 2, "a number and its unit"),
        (["break", "partition", "b1"], 2, "at least two sides"),
        (["up", "--nonsense"], 2, "No such option"),
        (["nonsense"], 2, "No such command"),
        (["console-producer"], 2, "--topic orders"),
        (["node", "--node-id", "1", "--cluster-id", "x", "--host", "h", "--voters", "c1:1"], 2, "id@host:port"),
        (["node", "--node-id", "1", "--cluster-id", "x", "--host", "h", "--voters", "1@c1:65536"], 2, "id@host:port"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list) else None,
)
def test_user_error_has_cause_remedy_and_exit_code(
    tmp_path: Path, arguments: list[str], exit_code: int, expected_text: str
) -> None:
    run = run_in_home(tmp_path, *arguments)
    assert run.returncode == exit_code, run.stderr
    assert expected_text in run.stderr
    assert "Traceback" not in run.stderr
    assert run.stdout == ""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "remedy"),
    [
        ("break slow b1 - --latency 1s", "fencepost break slow 'b1 -> b2'"),
        ("break drop b1-", "fencepost break drop 'b1 -> b2'"),
        ("break partition b1 -", "fencepost break partition b1 b2"),
        ("topics --zookeeper localhost:2181 --list", "--bootstrap-server"),
        ("console-consumer --zookeeper=localhost:2181", "--bootstrap-server"),
        ("import --zookeeper localhost:2181", "--bootstrap-server"),
        ("check no-lost-acks", "finally: no-lost-acks"),
        ("check no-lost-acks no-duplicates", "finally: no-lost-acks"),
        ("check no-lost-ack", "history file"),
    ],
)
def test_common_mistake_gets_its_remedy(tmp_path, command, remedy):
    done = run_in_home(tmp_path, *command.split())
    assert done.returncode == 2
    assert remedy in done.stderr


def test_help_of_a_group_describes_each_subcommand_in_full(tmp_path: Path) -> None:
    words = " ".join(run_in_home(tmp_path, "topic", "--help").stdout.split())
    assert "Commands: create Create a topic; return when every replica is in sync. ls List the topics." in words
    assert "and each replica's offsets. rm" in words


def test_active_faults_are_listed_with_their_times_and_hits(tmp_path: Path, monkeypatch) -> None:
    kill = {"id": "f1", "verb": "kill", "selectors": ["leader(t-0)"], "targets": ["b1"], "until_ms": None}
    slow = {"id": "f2", "verb": "slow", "selectors": ["b2", "b3"], "targets": ["b2", "b3"], "until_ms": 70_000}
    rows = [{**kill, "since_ms": 48_000}, {**slow, "since_ms": 57_000, "hits": 4}]
    monkeypatch.setattr("fencepost.cli.experiments.faults.send_command", lambda *_: rows)
    monkeypatch.setattr("fencepost.cli.experiments.faults.time", SimpleNamespace(time_ns=lambda: 60 * 10**9))
    _, *lines = run_in_home(tmp_path, "faults").stdout.splitlines()
    assert [" ".join(line.split()) for line in lines] == [
        "f1 kill leader(t-0) b1 12 s ago manual -",
        "f2 slow b2 -> b3 b2,b3 3 s ago in 10 s 4",
    ]
