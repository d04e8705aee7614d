"""Every form of a check can pass, and can fail.

Each check of the scenarios in this folder must hold as written, and must be violated in the variant `twin`. A check
whose ID begins with `undated` is inconclusive there instead. To cover a new form, add a line to one of the scenarios.
"""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.language.conditions import expressions
from fencepost.scenario.language.conditions.comparisons import COMPARISONS
from fencepost.scenario.language.conditions.values import TOTALS, VALUES
from fencepost.scenario.language.keys.scenario import CHECK_KINDS, Check
from fencepost.scenario.language.programs.program import PROGRAM_VALUES

FOLDER = Path(__file__).parent
NAMES = sorted(path.stem for path in FOLDER.glob("*.yaml"))


def document(name):
    return read_document((FOLDER / f"{name}.yaml").read_text())


def assert_outcomes(name, variant, result):
    found = {check["id"]: check for check in result["checks"]}
    wrong = []
    for check in (found[written["id"]] for written in document(name)["expect"]):
        failure = "unknown" if check["id"].startswith("undated") else "violated"
        if check["outcome"] != (failure if variant else "holds"):
            wrong.append(f"{check['kind']} {check['statement']}: {check['outcome']} {check['detail']}")
    assert wrong == []
    assert result["verdict"] == ("different" if variant else "as-expected")


@pytest.mark.thorough
@pytest.mark.parametrize("variant", [None, "twin"])
@pytest.mark.parametrize("name", [name for name in NAMES if name != "programs"])
def test_checks_hold_and_fail_in_the_twin(name, variant):
    assert_outcomes(name, variant, run_in_simulation(make_plan(document(name), variant), 1, "").result.to_json())


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize("variant", [None, "twin"])
def test_checks_on_a_program_hold_and_fail_in_the_twin(variant, tmp_path):
    scenario = document("programs")
    scenario["clients"]["app"]["run"] = [sys.executable, str(FOLDER.parents[2] / "scenarios/example/billing.py")]
    (tmp_path / "programs.yaml").write_text(json.dumps(scenario))
    command = [sys.executable, "-m", "fencepost", "run", "programs.yaml", "--allow-exec", "--json", "--no-report"]
    command += ["--variant", variant] if variant else []
    done = subprocess.run(command, cwd=tmp_path, stdout=subprocess.PIPE, check=False)
    assert_outcomes("programs", variant, json.loads(done.stdout))


@pytest.mark.thorough
def test_every_value_function_and_operator_has_a_twin(monkeypatch):
    used, bind = set(), expressions._defined

    def record(definition, *arguments):
        used.add(definition)
        return bind(definition, *arguments)

    monkeypatch.setattr(expressions, "_defined", record)
    checks = [check for name in NAMES for check in make_plan(document(name)).checks]
    assert [(value.name, value.argument) for value in VALUES if value not in used] == []
    words = {word for check in checks for word in re.findall(r"[a-z-]+|[=!<>]+", check.statement)}
    assert {*expressions._FUNCTIONS, *PROGRAM_VALUES, *TOTALS, *COMPARISONS} - words == set()


@pytest.mark.thorough
def test_every_kind_of_check_has_a_twin_in_every_scope():
    checks = [check for name in NAMES for check in make_plan(document(name)).checks]
    forms = {(check.kind, check.invariant is not None, len(check.moments)) for check in checks}
    scopes = range(3)  # the number of moments: the whole run, `within` and `between`
    on_conditions = {(kind, False, scope) for kind in CHECK_KINDS if kind != "finally" for scope in scopes}
    on_invariants = {("always", True, scope) for scope in scopes}
    assert forms == {*on_conditions, *on_invariants, ("finally", False, 0), ("finally", True, 0)}
    keys = {key for name in NAMES for check in document(name)["expect"] for key in check}
    assert {field.rstrip("_") for field in Check.model_fields} - keys == {"verdict", "optional", "under"}
