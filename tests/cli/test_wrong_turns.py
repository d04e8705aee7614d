"""A command line that does not work says which one does. These need no cluster."""

from __future__ import annotations

import shlex
import subprocess
import sys

import pytest
import typer

from fencepost.base.fault_catalogue import CATALOGUE
from fencepost.cli import _run
from fencepost.cli.clusters.internal_lines import summarized
from fencepost.cli.experiments import break_
from fencepost.cli.experiments.break_examples import example_command
from fencepost.cli.tools.kafka_options import warn_of_unknown
from fencepost.lab.targets.kafka.distribution import _maven_error
from fencepost.tools.client.rejections import RetriedErrors


@pytest.fixture
def fencepost(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))

    def run(line):
        code = _run(shlex.split(line))
        return code, "".join(capsys.readouterr())

    return run


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("typed", "remedy"),
    [
        ("add-broker b4", "Did you mean 'break add-broker'?"),
        ("watch", "Did you mean 'top'?"),
        ("kafka-topics.sh --list", "Did you mean 'topics'?"),
        ("break heal", "Did you mean 'fencepost heal'?"),
        ("console-producer --acks all", "--request-required-acks"),
        ("console-producer --linger-ms 5", "--timeout"),
        ("break slow 'b1 -> b2'", "fencepost break slow 'b1 -> b2' --latency 300ms"),
        ("break slow b1 '->' b2", "fencepost break slow 'b1 -> b2' --latency 300ms"),
        ("break slow shop --name x", "fencepost break slow shop --latency 300ms --name x"),
        ("break hold shop --name x", "fencepost break hold 'shop -> brokers' --name x"),
        ("break fail b1", "fencepost break fail b1 --error NOT_LEADER_OR_FOLLOWER"),
        ("topic rm", "fencepost topic rm orders"),
        ("topics --list", "start a cluster: fencepost up"),
        ("up --rack a,,b", "--rack a,b,c"),
    ],
)
def test_wrong_turn_has_a_remedy(fencepost, typed, remedy):
    code, output = fencepost(typed)
    assert code == 2 and remedy in output, output


@pytest.fixture
def requests(monkeypatch):
    """The faults that `break` sends to a supervisor."""
    sent = []

    def send_command(_name, command, fault=None):
        sent.append(fault)
        if command != "break":
            return []
        verb, selectors = fault["verb"], fault["selectors"]
        step = {verb: selectors if fault["sides"] else " -> ".join(selectors)}
        return {"id": "f1", "verb": verb, "targets": [], "step": step}

    monkeypatch.setattr(break_, "send_command", send_command)
    return sent


@pytest.mark.thorough
def test_every_example_in_the_help_of_break_is_a_valid_command(requests):
    app = typer.Typer()
    break_.register(app)
    group = typer.main.get_group(app)
    for kind in CATALOGUE:
        requests.clear()
        group.main(shlex.split(example_command(kind))[1:], standalone_mode=False)
        assert requests[0]["verb"] == kind.verb


@pytest.mark.parametrize(
    ("words", "selectors"),
    [
        ("kill b2 b3", ["b2,b3"]),
        ("kill b2, b3", ["b2,b3"]),
        ("kill brokers - b1", ["brokers - b1"]),
        ("drop b1 '->' b2", ["b1", "b2"]),
    ],
)
def test_targets_may_be_several_words(fencepost, requests, words, selectors):
    assert fencepost(f"break {words}")[0] == 0
    assert requests[0]["selectors"] == selectors


def test_help_of_break_lists_each_fault_once_and_the_common_ones_first(fencepost):
    output = fencepost("break --help")[1]
    listed = [
        line.split()[0]
        for line in output.partition("Common:")[2].splitlines()
        if line[:3].startswith("  ") and line[2] != " "
    ]
    assert listed[0] == "kill" and sorted(listed) == sorted(kind.verb for kind in CATALOGUE)


@pytest.mark.parametrize(
    ("verb", "text"),
    [
        ("reassign", "Keys: partition a partition, such as orders-0 [required] to the new replicas"),
        ("delete-records", "before first offset to keep; by default all records are deleted"),
        ("rolling-restart", "Time that a process stays down. Default: 1s."),
        ("partition", "a network partition defaults to both. --client"),
    ],
)
def test_help_of_a_fault_has_its_keys_and_defaults(fencepost, verb, text):
    assert text in " ".join(fencepost(f"break {verb} --help")[1].split())


def test_client_config_given_as_a_property_names_the_right_option(capsys):
    warn_of_unknown({"acks": "0"}, ["parse.key"], "producer")
    warn_of_unknown({"group.id": "a b"}, ["print.key"], "consumer")
    output = capsys.readouterr().err
    assert "--producer-property acks=0" in output and "--consumer-property 'group.id=a b'" in output


def test_each_burst_of_lines_about_an_internal_topic_becomes_one():
    def line(second, text, level="INFO"):
        return f"2026-01-02 03:04:{second:02},000 {level} fencepost.log: {text}"

    own, warning = line(5, "orders-0: leader 1 -> 2"), line(5, "__consumer_offsets-9: corrupt", "ERROR")
    burst = [line(5, f"__consumer_offsets-{number}: leader 1 -> 2") for number in range(50)]
    later = line(20, "__consumer_offsets-3: ISR [2] -> [2, 1]")
    summary, *rest = summarized([*burst[:20], own, warning, *burst[20:], later])
    assert "__consumer_offsets: 50 partition changes" in summary and rest == [own, warning, later]


def test_retried_error_is_reported_once_until_a_batch_is_delivered():
    said = []
    errors = RetriedErrors(said.append)

    def log(outcome):
        errors.log(
            7,
            "%s [%s] %s",
            "MSGSET",
            "p#1",
            f"b/1: a.b [2]: MessageSet with 1 message(s) (MsgId 0, BaseSeq -1) {outcome}",
        )

    rejected = "encountered error: Broker: Not enough in-sync replicas (actions Retry,MsgNotPersisted)"
    moved = "encountered error: Broker: Not leader for partition (actions Refresh,MsgNotPersisted)"
    for outcome in (rejected, rejected, moved, "delivered", moved, rejected):
        log(outcome)
    assert len(said) == 2 and all("NOT_ENOUGH_REPLICAS for a.b-2" in text for text in said)


def test_maven_error_is_found_after_the_notices_of_the_jvm():
    output = (
        "Picked up JAVA_TOOL_OPTIONS: -Da=b\n[ERROR] Failed: \n[ERROR] \tChecksum failed\n[ERROR] \n[ERROR] Use -X\n"
    )
    assert _maven_error(output) == "Failed: Checksum failed"
    assert _maven_error("Picked up JAVA_TOOL_OPTIONS: x\nJAVA_HOME is not set\n") == "JAVA_HOME is not set"


def python(code, directory):
    return subprocess.run(
        [sys.executable, "-c", code], cwd=directory, capture_output=True, text=True, check=False, timeout=60
    )


@pytest.mark.live
def test_one_signal_ends_a_tool_whose_cleanup_blocks(tmp_path):
    code = """
import signal, time
from fencepost.tools.interrupts import Interrupts
with Interrupts(grace_period_s=0.01):
    try:
        signal.raise_signal(signal.SIGTERM)
    finally:
        time.sleep(3600)
"""
    assert python(code, tmp_path).returncode == 130


@pytest.mark.thorough
@pytest.mark.live
def test_full_disk_leaves_no_truncated_bytecode(tmp_path):
    (tmp_path / "long.py").write_text(f"TEXT = {'x' * 100_000!r}\n")
    cached = "import sys, fencepost.runtime.bytecode_loader; sys.dont_write_bytecode = False; sys.pycache_prefix = None"
    full = "import resource; resource.setrlimit(resource.RLIMIT_FSIZE, (4096, 4096))"
    assert python(f"{full}; {cached}; import long", tmp_path).returncode == 0
    assert python(f"{cached}; import long", tmp_path).stderr == ""


@pytest.mark.thorough
@pytest.mark.live
def test_cache_prefix_gets_only_missing_and_stale_bytecode(tmp_path):
    for name in ("installed", "stale"):
        (tmp_path / f"{name}.py").write_text("VALUE = 1")
    cached = "import sys, fencepost.runtime.bytecode_loader; sys.dont_write_bytecode = False; sys.pycache_prefix ="
    python(f"{cached} None; import installed, stale", tmp_path)
    for name in ("missing", "stale"):
        (tmp_path / f"{name}.py").write_text("VALUE = 22")
    assert python(f"{cached} 'cache'; import installed, stale, missing; print(stale.VALUE)", tmp_path).stdout == "22\n"
    assert {path.name.partition(".")[0] for path in tmp_path.glob("cache/**/*.pyc")} == {"missing", "stale"}


@pytest.mark.thorough
@pytest.mark.live
def test_validate_loads_nothing_that_runs_a_cluster(tmp_path):
    code = "import sys, fencepost.cli; assert not fencepost.cli._run(['validate', 'starter']); print(*sys.modules)"
    modules = python(code, tmp_path).stdout.split()
    assert "fencepost.lab.spec" in modules
    assert not {"fencepost.server.broker", "fencepost.server.controller", "asyncio", "kio"} & {*modules}
    assert "fencepost.scenario.language.programs.token_forms" not in modules


@pytest.mark.thorough
@pytest.mark.live
def test_search_does_not_load_the_report(tmp_path):
    code = "import sys, fencepost.cli; assert not fencepost.cli._run(['learn', 'isr']); print(*sys.modules)"
    modules = python(code, tmp_path).stdout.split()
    assert "fencepost.course.lookup.search" in modules
    assert "fencepost.analysis.report" not in modules
