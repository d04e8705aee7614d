"""Env files are resolved as Compose resolves them. The expected values are those of `docker compose config` 5.5."""

import pytest
import yaml

from fencepost.importer.compose_project import resolve_services
from fencepost.importer.notes import Notes
from fencepost.lab.errors import LabError


@pytest.fixture
def environment(tmp_path):
    def resolve(files, **service):
        for name, text in {".env": "P=project\nBARE\n", **files}.items():
            (tmp_path / name).write_text(text)
        (resolved,) = resolve_services([(tmp_path / "compose.yaml", {"services": {"k": service}})], Notes())
        return resolved.environment

    return resolve


@pytest.mark.parametrize(
    ("line", "value"),
    [
        ("V: a", "a"),
        ("V:a=b", "a=b"),
        ('V : "a b"', "a b"),
        ("V:", ""),
        ("export V: a # comment", "a"),
        ("V=http://a:b#c", "http://a:b#c"),
        ('V="a\nW: b\nc"', "a\nW: b\nc"),
        ('V: "a\nb"', "a\nb"),
        (r'V="\$P \\$P \n $$P \""', '$P \\project \n $P "'),
        ("V='$P'", "$P"),
        (r"V=\$P", r"\project"),
        ("V=${BARE:-default}", "default"),
    ],
)
def test_value_is_read(environment, line, value):
    assert environment({"a.env": f"# it's a=\"comment\n{line}\n"}, env_file="a.env") == {"V": value}


@pytest.mark.parametrize(
    ("lines", "value"),
    [
        ("V=$EARLIER", "a"),
        ("EARLIER=b\nV=$EARLIER", "b"),
        ("E=b\nV=$E", "environment"),
        ("P=b\nV=$P", "project"),
        ("V=${LATER:-none}\nLATER=b", "none"),
        ("V", "a"),
    ],
)
def test_reference_is_looked_up_in_order(environment, lines, value):
    files = {"a.env": "EARLIER=a\nE=a\nP=a\nV=a", "b.env": lines}
    given = {"E": "environment", "P": "environment"}
    assert environment(files, env_file=["a.env", "b.env"], environment=given)["V"] == value


def test_bare_name_comes_from_the_project_or_stays_a_placeholder(environment):
    assert environment({"a.env": "P\nOUTSIDE"}, env_file="a.env") == {"P": "project", "OUTSIDE": "$OUTSIDE"}


@pytest.mark.parametrize(("repeated", "value"), [("a.env", "b"), ("./a.env", "a")])
def test_file_that_an_override_repeats_keeps_its_position(environment, repeated, value):
    override = yaml.safe_dump({"services": {"k": {"env_file": [repeated]}}})
    files = {"a.env": "V=a", "b.env": "V=b", "compose.override.yaml": override}
    assert environment(files, env_file=["a.env", "b.env"]) == {"V": value}


def test_raw_format_keeps_quotes_and_dollar_signs(environment):
    files = {"a.env": '# comment\nV="a" # $P\nP'}
    assert environment(files, env_file=[{"path": "a.env", "format": "raw"}]) == {"V": '"a" # $P', "P": "project"}


@pytest.mark.parametrize("line", ['V="open', "two words=1", "V;1", "=1"])
def test_line_that_is_no_assignment_is_named(environment, line):
    with pytest.raises(LabError, match=r"a\.env:3 is not an assignment"):
        environment({"a.env": f"A=1\n\n{line}\n"}, env_file="a.env")
