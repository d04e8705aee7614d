"""Every legacy switch causes a check violation that the same schedule does not cause without it."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from fencepost.base.config.configs import DEFINITIONS
from fencepost.scenario import ScenarioError, make_plan, read_document
from fencepost.scenario.language.keys.legacy import SWITCHES, legacy_properties

SCENARIOS = Path(__file__).resolve().parents[3] / "scenarios" / "legacy"


@pytest.mark.thorough
@pytest.mark.parametrize("path", sorted(SCENARIOS.glob("*.yaml")), ids=lambda path: path.stem)
def test_legacy_switch_causes_violation_and_its_fix_removes_it(path: Path) -> None:
    command = [sys.executable, "-c", "from fencepost.cli import main; main()"]
    run = subprocess.run(
        [*command, "run", str(path), "--all-variants", "--json", "--no-report"],
        capture_output=True,
        text=True,
        check=False,
        cwd=SCENARIOS.parents[1],
    )
    assert run.returncode == 0, run.stdout + run.stderr
    with_mistake, without = (
        [check["outcome"] for check in json.loads(row)["checks"]] for row in run.stdout.splitlines()
    )
    assert with_mistake.count("violated") > without.count("violated")


def test_each_switch_sets_a_non_default_config() -> None:
    for name, switch in SWITCHES.items():
        assert legacy_properties({name: switch.word}) == {switch.config: switch.value}
        definition = DEFINITIONS[switch.config]
        definition.check(switch.config, switch.value)
        assert definition.default != switch.value


@pytest.mark.parametrize(
    ("block", "expected_error"),
    [
        ({"truncaton": "high-watermark"}, "no such switch; did you mean truncation"),
        ({"clocks": "none"}, "no such switch; available: truncation, "),
        ({"truncation": "epoch"}, "write high-watermark to disable this part of KIP-101"),
    ],
)
def test_invalid_switch_is_rejected(block: dict[str, str], expected_error: str) -> None:
    document = read_document("{lab: v1, name: x}")
    document["cluster"] = {"legacy": block}
    with pytest.raises(ScenarioError, match=expected_error):
        make_plan(document)
