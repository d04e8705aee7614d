"""Our tools give the results of Kafka's, apart from the differences that the manual lists.

Kafka's results come from `recorded.yaml`. With PARITY=all, its tools also run, and --rewrite-pinned stores the results.
"""

import os
import re
from pathlib import Path

import pytest
import typer
import yaml
from tests.parity.tools.case import Kind, shows
from tests.parity.tools.differences import DIFFERENCES, compared
from tests.parity.tools.session import NAMED_CASES, our_tools, run_cases
from tests.real_clients.java_tools import tools_in_one_jvm

from fencepost.cli import _module
from fencepost.cli.command_list import COMMANDS

KAFKA = "4.2.0"
RECORDED = Path(__file__).with_name("recorded.yaml")
MANUAL = Path(__file__).parents[3] / "docs/reference/compatibility.md"
SOURCES = ["live", "stored"] if os.environ.get("PARITY") == "all" else ["stored"]

_HEADER = f"# The results of Apache Kafka {KAFKA}'s tools. Do not edit; test_tools_against_kafka.py rewrites them.\n"


@pytest.fixture(scope="module")
def ours(tmp_path_factory):
    return run_cases(our_tools, tmp_path_factory.mktemp("ours"))


@pytest.fixture(scope="module")
def live(request, tmp_path_factory):
    with tools_in_one_jvm(KAFKA) as tools:
        results = run_cases(tools, tmp_path_factory.mktemp("kafka"))
    if request.config.getoption("--rewrite-pinned"):
        RECORDED.write_text(_HEADER + yaml.safe_dump(results, sort_keys=False, width=1000))
    return results


@pytest.fixture(scope="module")
def stored():
    return yaml.safe_load(RECORDED.read_text())


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.parametrize("name", NAMED_CASES)
@pytest.mark.parametrize("source", SOURCES)
def test_tool_gives_kafkas_result(request, ours, source, name):
    case, kafka = NAMED_CASES[name], request.getfixturevalue(source)[name]
    assert not case.lacks_evidence(kafka)
    expected, actual = compared(case, kafka, ours[name], case.differences)
    assert actual == expected
    for difference in {*case.differences} - {"order"}:  # a hash table can be in order by chance
        expected, actual = compared(case, kafka, ours[name], [each for each in case.differences if each != difference])
        assert actual != expected, f"the case no longer has the difference {difference}"


@pytest.mark.thorough
@pytest.mark.parametrize("tool", [name for name, command in COMMANDS.items() if command.folder == "tools"])
def test_every_action_and_switch_has_a_case(tool):
    module, app = _module("tools", tool), typer.Typer(add_completion=False)
    module.register(app)
    parameters = typer.main.get_command(app).params
    wanted = {each.opts[0] for each in parameters if getattr(each, "is_flag", False) or "controller" in each.name}
    if any(each.param_type_name == "argument" for each in parameters):
        wanted |= {*module.ACTIONS}
    cases = [case for case in NAMED_CASES.values() if case.tool == tool]
    used = {kind: set() for kind in Kind}
    for case in cases:
        used[case.kind] |= {word.partition("=")[0] for word in (case.ours or case.command).split()}
    does_nothing = {"--if-exists", "--if-not-exists"} & used[Kind.IGNORES]
    assert not {tool, *wanted} - used[Kind.SHOWS] - used[Kind.CHANGES] - does_nothing


def test_empty_results_are_not_evidence():
    case = shows("transactions find-hanging --topic payments", "payments")
    for lines in [], ["Topic\tPartition"]:
        assert case.lacks_evidence({"exit": 0, "out": lines, "err": [], "effect": []})
    assert not [name for name, each in NAMED_CASES.items() if each.kind is not Kind.IGNORES and each.is_shown_in([""])]


def test_manual_lists_each_difference_that_a_case_has():
    listed = re.findall(r"(?m)^\| ([a-z-]+) \|", MANUAL.read_text().partition("### Differences")[2].partition("\n#")[0])
    assert {*listed} - {"---"} == {*DIFFERENCES} == {name for each in NAMED_CASES.values() for name in each.differences}
