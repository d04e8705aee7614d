"""The simulator gives the verdicts in `coordinators/`, which `test_scenarios.py` compares with Apache Kafka's."""

from __future__ import annotations

from pathlib import Path

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.scenario import make_all_plans, read_document, run_in
from fencepost.scenario.language.planning.target_support import unsupported_features

FILES = sorted((Path(__file__).parent / "coordinators").glob("*.yaml"))


@pytest.mark.thorough
@pytest.mark.extended_except("^(?!.*(log-stalls|is-lowered))")
@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_simulator_gives_the_verdicts_of_kafka(file: Path) -> None:
    for plan in make_all_plans(read_document(file.read_text())):
        assert unsupported_features(plan, "kafka") == []
        result = run_in("sim", plan, plan.scenario.seed, "").result
        assert result.verdict == "as-expected", terminal_text(result)
