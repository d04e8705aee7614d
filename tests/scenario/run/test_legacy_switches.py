"""Every legacy switch causes a check violation that the same schedule does not cause without it."""

from __future__ import annotations

from pathlib import Path

import pytest

from fencepost.base.config.configs import DEFINITIONS
from fencepost.scenario import ScenarioError, make_all_plans, make_plan, read_document
from fencepost.scenario.language.keys.legacy import SWITCHES, legacy_properties
from fencepost.scenario.library import known_scenario

SCENARIOS = Path(__file__).resolve().parents[3] / "scenarios" / "legacy"


@pytest.mark.parametrize("path", sorted(SCENARIOS.glob("*.yaml")), ids=lambda path: path.stem)
def test_legacy_switch_causes_violation_and_its_fix_removes_it(path: Path) -> None:
    """tests/pinned runs both variants, and fails unless each check has its expected outcome."""
    assert known_scenario(f"legacy-{path.stem}").path == path
    plans = make_all_plans(read_document(path.read_text()))
    with_mistake, without = ([check.expected for check in plan.checks] for plan in plans)
    assert "any" not in without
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
