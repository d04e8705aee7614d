"""A program's config files are written to its directory, with the placeholders replaced."""

import asyncio
from contextlib import AsyncExitStack

import pytest

from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.programs.program import Program
from fencepost.service.running.surroundings import Surroundings
from fencepost.service.suite.options import make_service
from fencepost.service.suite.program_keys import program_keys
from fencepost.service.suite.settings_file import read_settings


def service_of(directory, files):
    (directory / "settings.yaml").write_text(f"run: [app]\ninput: in\noutput: out\nconfig-file: {files}")
    return make_service(program_keys(read_settings(directory / "settings.yaml")), [])


def test_only_known_placeholders_are_replaced(tmp_path):
    untouched = b'{"a": {"b": 1}} ${bootstrap} {other} {{ x }} {} \xff\r\n'
    (tmp_path / "app.conf").write_bytes(untouched + b"{bootstrap} {instance}")
    (tmp_path / "app.conf").chmod(0o600)
    program = Program.model_validate(service_of(tmp_path, "app.conf").client | {"instances": 2})

    async def write():
        async with AsyncExitStack() as resources:
            await Surroundings(program, "a:1,b:2", tmp_path / "dir").open("", resources)

    asyncio.run(write())
    assert (tmp_path / "dir" / "app.conf").read_bytes() == untouched + b"a:1,b:2 1"
    assert (tmp_path / "dir" / "2" / "app.conf").read_bytes() == untouched + b"a:1,b:2 2"
    assert (tmp_path / "dir" / "app.conf").stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(("text", "has_one_address"), [("{broker}", True), ("{bootstrap}", False)])
def test_single_address_in_a_template_is_noticed(tmp_path, text, has_one_address):
    (tmp_path / "app.conf").write_text(text)
    assert service_of(tmp_path, "app.conf").has_one_address == has_one_address


@pytest.mark.parametrize(("files", "problem"), [("app.conf", "cannot be read"), ("[a/x, b/x]", "rename one")])
def test_missing_or_ambiguous_template_is_a_usage_error(tmp_path, files, problem):
    with pytest.raises(LabError, match=problem) as raised:
        service_of(tmp_path, files)
    assert raised.value.exit_code == USAGE


def test_template_in_utf_16_is_a_usage_error(tmp_path):
    (tmp_path / "app.conf").write_text("{bootstrap}", encoding="utf-16")
    with pytest.raises(LabError, match="UTF-16"):
        service_of(tmp_path, "app.conf")
