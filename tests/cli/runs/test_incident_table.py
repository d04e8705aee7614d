"""An incident's output ends with the settings of its fix, the figure of its chart, and the fix's cost."""

from __future__ import annotations

import re

import pytest

from fencepost.cli.runs.result_output import ResultOutput
from fencepost.scenario import make_all_plans, read_document, run_in
from fencepost.scenario.library import known_scenario


def ending(name: str, capsys: pytest.CaptureFixture[str]) -> tuple[str, str]:
    plans = make_all_plans(read_document(known_scenario(name).path.read_text()))
    results = [run_in("sim", plan, plan.scenario.seed, "").result for plan in plans]
    ResultOutput(runs=2, as_json=False, verbose=False, compares_variants=True, results=results).finish(None)
    story, table = capsys.readouterr().out.split("\n\n")
    return story, table


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "settings", "written", "fixed"),
    [
        (
            "deployment-rebalances",
            ["worker: group.instance.id=worker"],
            ["7 at the end", "0.3 s"],
            ["1 at the end", "3.0 s"],
        ),
        ("idle-connection-dropped", ["p1: connections.max.idle.ms=3000"], ["up to 10 s"], ["up to 0.1 s"]),
        ("late-end-txn", ["transaction.version=2"], ["8 at the end"], ["0 at the end"]),
    ],
)
def test_ending_has_the_settings_and_each_figure_once(
    name: str, settings: list[str], written: list[str], fixed: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    story, table = ending(name, capsys)
    assert re.findall(r"^ {4}(.+)", story, flags=re.MULTILINE) == settings
    rows = re.findall(r"^(?:as written|fix) .+", table, flags=re.MULTILINE)
    assert [re.split(" {2,}", row)[2:] for row in rows] == [written, fixed]


@pytest.mark.thorough
def test_table_names_the_times_that_its_figures_omit(capsys: pytest.CaptureFixture[str]) -> None:
    _, table = ending("poison-record", capsys)
    assert table.splitlines()[-2:] == [
        "The first figure ends with the duration, at 22 s. It omits overtime.",
        "The longest wait omits the usual start-up, such as a group's first join.",
    ]
