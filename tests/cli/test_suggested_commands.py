"""A command that a hint suggests selects the same cluster as the command that printed it."""

from __future__ import annotations

import ast
import asyncio
import re
from pathlib import Path
from unittest.mock import AsyncMock, MagicMock

import pytest
from tests.cli.in_process import run_in_process

import fencepost
from fencepost.lab.errors import LabError, UnknownOutcome
from fencepost.lab.home import naming_cluster
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.supervisor.server import Supervisor
from fencepost.scenario.run.backends import attached

CRASHED = {"nodes": [{"name": "b1", "state": "crashed"}]}
PENDING = [{"name": "shop", "acks": "1", "acks_pending": True}]
WITHOUT_NAME = re.compile(r"`fencepost (ps|top( --controllers)?|logs|faults|heal( all)?|topic \w+|up --config)`")


@pytest.mark.parametrize(
    "command",
    [
        "faults",
        "heal",
        "sample ls",
        "sample set",
        "sample set --acks 1",
        "topic create",
        "topic rm",
        "topic describe missing",
        "break partition b1 - b2",
    ],
)
def test_hint_names_a_cluster_that_is_not_the_default(monkeypatch: pytest.MonkeyPatch, command: str) -> None:
    for module in ("experiments.faults", "experiments.heal", "clusters.topic"):
        monkeypatch.setattr(
            f"fencepost.cli.{module}.send_command", lambda _, sent, **__: CRASHED if sent == "ps" else []
        )
    monkeypatch.setattr("fencepost.lab.supervisor.samples.list_samples", lambda _: [])
    monkeypatch.setattr("fencepost.lab.supervisor.samples.change_samples", lambda _, **__: PENDING)
    (hint,) = re.findall(r"fencepost [^`\n]+", run_in_process(*command.split(), "--name", "other").stderr)
    assert hint.endswith(" --name other")
    assert "--name" not in run_in_process(*command.split()).stderr


@pytest.mark.parametrize(
    ("name", "command"), [("shop", "fencepost faults --name shop"), ("default", "fencepost faults")]
)
def test_remedy_of_a_supervisor_names_its_cluster(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, name: str, command: str
) -> None:
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    spec = numbered_cluster(1, 1, combined=True)
    supervisor = Supervisor(name, spec, kafka_port=0, trace=False, make_target=MagicMock())
    monkeypatch.setattr(supervisor.faults, "take_over", AsyncMock())
    with pytest.raises(LabError) as raised:
        asyncio.run(supervisor.execute("heal", what="f9"))
    assert raised.value.remedy == f"Active faults: none. `{command}` lists them."


def test_remedy_of_a_run_names_the_attached_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(attached, "send_command", lambda _, sent: {"attachment": {}} if sent == "ps" else [])
    error = LabError("b1 does not respond.", "See `fencepost ps [--name NAME]`.")
    monkeypatch.setattr(attached, "find_target", AsyncMock(side_effect=error))
    with pytest.raises(LabError, match="See `fencepost ps --name shop`"):
        attached.run_on_attached(MagicMock(), 1, "", cluster="shop")


def test_naming_a_cluster_changes_only_the_placeholder_in_the_remedy() -> None:
    cause = "There is no group `fencepost ps [--name NAME]`."
    others = "`fencepost topics --list`, `fencepost ps`, `fencepost down --name NAME` or `fencepost ps --name east`"
    with pytest.raises(UnknownOutcome) as raised, naming_cluster("shop"):
        raise UnknownOutcome(cause, f"`fencepost ps [--name NAME]`, `fencepost top [--name NAME]`, {others}")
    assert raised.value.cause == cause
    assert raised.value.remedy == f"`fencepost ps --name shop`, `fencepost top --name shop`, {others}"


def test_kafka_tool_does_not_assume_the_default_cluster() -> None:
    done = run_in_process("log-dirs", "--bootstrap-server=unused.invalid:9092", "--describe", "--broker-list=x")
    assert "`fencepost ps [--name NAME]` shows the ids" in done.stderr


@pytest.mark.parametrize("package", ["lab", "project", "tools", "testing", "cli/tools", "scenario/run/backends"])
def test_no_message_suggests_a_command_for_the_default_cluster_only(package: str) -> None:
    sources = [file.read_text() for file in (Path(fencepost.__file__).parent / package).rglob("*.py")]
    nodes = [node for source in sources if WITHOUT_NAME.search(source) for node in ast.walk(ast.parse(source))]
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    texts = [str(node.value) for node in nodes if isinstance(node, ast.Constant) and node not in docstrings]
    assert [text for text in texts if WITHOUT_NAME.search(text)] == []
