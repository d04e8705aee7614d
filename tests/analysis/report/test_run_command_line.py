"""The commands that a result suggests have the arguments of its replay."""

import pytest

from fencepost.analysis.report.run_command import RunCommand


@pytest.mark.parametrize(
    ("replay", "arguments"),
    [
        ("fencepost run a.yaml --on sim --seed 1", "a.yaml --seed 1"),
        ("fencepost run a.yaml --on local --seed 1", "a.yaml --on local --seed 1"),
        ("fencepost run 'a --on sim b.yaml' --on sim --set 'x=$y'", "'a --on sim b.yaml' --set 'x=$y'"),
    ],
)
def test_derived_command_omits_only_the_default_backend(replay, arguments):
    assert RunCommand.parse(replay).line("trace", "--record", "t-0@3") == f"fencepost trace {arguments} --record t-0@3"


@pytest.mark.parametrize("replay", ["", "seed 3", "fencepost replay a.yaml", "fencepost run", "fencepost run 'a"])
def test_other_text_is_no_run_command(replay):
    assert RunCommand.parse(replay) is None
