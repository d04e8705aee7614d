"""`run --against` names the settings that differ and the rows that changed, and leaves the verdict alone."""

import json
from pathlib import Path
from unittest.mock import MagicMock

import pytest
from tests.scenario.study.sweep_runs import DOCUMENT, FAILURES, SHORT, Results, limit, outcome, planned

from fencepost.cli.runs import base_study
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.project_file import located
from fencepost.scenario.study.answer.against import against
from fencepost.scenario.study.changed_settings import Design, changed_settings
from fencepost.scenario.study.formats.markdown import markdown_summary
from fencepost.scenario.study.formats.terminal import answer_text


def answer_with(waits_s, overrides=()):
    study = planned(document=FAILURES, overrides=overrides)

    def run(case):
        check = limit("writes", waits_s[case.kind], 25)
        return outcome("different" if check.has_failed else "as-expected", None, (check,), case)

    return Results(study, map(run, study.combinations)).answer


def rows_of(answer):
    return [" ".join(line.split()) for line in answer_text(answer).splitlines() if line.startswith("broker-")]


@pytest.mark.parametrize(
    ("was_s", "now_s", "rows", "exit_code"),
    [
        (12, 12.5, [], 0),
        (12, 20, ["broker-silent PASS 12 s → 20 s"], 0),
        (30, 20, ["broker-silent FAIL → PASS 30 s → 20 s"], 0),
        (24.5, 25.5, ["broker-silent PASS → FAIL: writes 26 s"], 1),
    ],
)
def test_only_rows_whose_verdict_or_limited_figure_changed_are_shown(was_s, now_s, rows, exit_code):
    base, own = (answer_with({"broker-crash": 9, "broker-silent": wait_s}) for wait_s in (was_s, now_s))
    answer = against(own, base, ["a 1 → 2"])
    assert ([row for row in rows_of(answer) if "Check" not in row], answer.exit_code) == (rows, exit_code)
    assert answer_text(answer).startswith("a 1 → 2\n")
    summary = markdown_summary(answer, "")
    assert (summary.preface, len(summary.tables[0].rows)) == (["a 1 → 2"], len(rows))


@pytest.mark.parametrize(
    ("was", "now", "cells"),
    [
        ({"p1": 2}, {"r1": 2, "p1": 8}, ["- → 2.0 s", "2.0 s → 8.0 s"]),
        ({"r1": 8, "p1": 2}, {"p1": 8}, ["2.0 s → 8.0 s"]),
        ({"p1": 2, "r1": 8}, {"r1": 8, "p1": 2}, ["8.0 s", "2.0 s"]),
        ({"p1": 2}, {"renamed": 8}, ["2.0 s → 8.0 s"]),
    ],
)
def test_check_whose_id_is_its_position_is_compared_with_the_same_condition(was, now, cells):
    def answer_of(waits_s):
        checks = tuple(
            limit(client, wait_s)._replace(id=f"check-{number}", condition=f"finally delay({client}) < 10s")
            for number, (client, wait_s) in enumerate(waits_s.items(), 1)
        )
        study = planned()
        return Results(study, [outcome(checks=checks, combination=study.combinations[0])]).answer

    table = against(answer_of(now), answer_of(was), []).table
    assert list(map(table.rows[0].cell, table.columns)) == cells


def test_kind_that_only_one_side_tries_is_named():
    both = answer_with({"broker-crash": 9, "broker-silent": 12})
    one = answer_with({"broker-crash": 9}, ("failures=[broker-crash]",))
    assert "Only the base has broker-silent." in answer_text(against(one, both, []))
    assert rows_of(against(both, one, [])) == ["broker-silent not tried → PASS 12 s"]


@pytest.mark.parametrize(
    ("override", "lines"),
    [
        ("name=other", []),
        ("rate=5/s", ["clients/p1/rate 20/s → 5/s"]),
        ("linger.ms=50", ["clients/p1/config/linger.ms 5 (default) → 50"]),
        ("lag/latency=1s", ["steps/lag/latency 5ms → 1s"]),
        ("clients/r1=null", ["clients/r1 is gone"]),
        ("expect=[{id: durable, finally: no-lost-acks}]", ["expect/durable is new"]),
    ],
)
def test_each_changed_setting_has_a_line(override, lines):
    base, own = (Design(make_plan(DOCUMENT, None, overrides), Path("/")) for overrides in ((), (override,)))
    assert changed_settings(base, own) == lines


def test_setting_from_a_file_names_it_and_a_password_is_not_shown(tmp_path):
    def design(name, linger_ms):
        (folder := tmp_path / name).mkdir()
        (folder / "app.properties").write_text(f"linger.ms={linger_ms}\n")
        document = read_document(SHORT.replace("rate: 20/s", "config-from: app.properties"))
        overrides = (f"cluster/config/ssl.key.password=hunter-{name}",)
        return Design(make_plan(located(document, folder), None, overrides), folder)

    assert changed_settings(design("base", 1), design("own", 9)) == ["app.properties: linger.ms 1 → 9"]


@pytest.mark.thorough
def test_command_has_the_scenarios_own_exit_code_and_reports_a_mistake_in_the_base(command, tmp_path):
    limited = SHORT + "expect: [{id: quick, finally: 'delay(p1) < 200ms'}]\n"
    (tmp_path / "short.yaml").write_text(limited)
    (tmp_path / "base.yaml").write_text(limited.replace("latency: 5ms", "latency: 300ms"))
    done = command("--against=base.yaml", "--summary=answer.md", "--no-report")
    assert done.exit_code == 0 and done.stdout.startswith("steps/lag/latency 300ms → 5ms\n")
    assert "| as written | FAIL → PASS |" in (tmp_path / "answer.md").read_text()
    (tmp_path / "base.yaml").write_text("lab: v2\nnme: x\n")
    done = command("--against=base.yaml")
    assert done.exit_code == 2 and "base.yaml" in done.stderr


@pytest.mark.thorough
def test_interrupt_in_the_base_keeps_the_scenarios_own_answer(command, monkeypatch, tmp_path):
    monkeypatch.setattr(base_study, "run_study", MagicMock(side_effect=KeyboardInterrupt))
    done = command("--against=short.yaml", "--all-variants", "--report=saved")
    assert done.exit_code == 130 and "slower" in done.stdout
    assert len(json.loads((tmp_path / "saved/summary.json").read_text())["comparison"]["rows"]) == 2
