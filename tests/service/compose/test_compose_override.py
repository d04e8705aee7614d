"""A test reads the files that `docker compose up` would."""

import asyncio
import re

import pytest

from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.program import Compose
from fencepost.service.compose.project import read_model


@pytest.mark.parametrize(
    ("named", "read"),
    [
        (["compose.yaml"], ["compose.yaml", "compose.override.yaml"]),
        (["docker-compose.yml"], ["docker-compose.yml", "compose.override.yaml"]),
        (["compose.yaml", "ci.yaml"], ["compose.yaml", "ci.yaml"]),
        (["ci.yaml"], ["ci.yaml"]),
    ],
)
def test_override_file_is_merged_only_into_a_sole_default_file(tmp_path, monkeypatch, named, read):
    async def print_arguments(launch, _timeout_s):
        raise LabError(" ".join(launch.command), "")

    monkeypatch.setattr("fencepost.service.compose.project.run_command", print_arguments)
    (tmp_path / "compose.override.yaml").touch()
    with pytest.raises(LabError) as raised:
        asyncio.run(read_model(Compose(files=named, services=["app"]), str(tmp_path), ()))
    assert re.findall(r"-f (\S+)", raised.value.cause) == [str(tmp_path / name) for name in read]
