"""The README and docs/ are consistent with the code."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path

import generate_cli_page
import pytest
from generate_kafka_page import PAGE, page
from generate_tables import TABLES, with_tables

from fencepost.scenario.language.keys.scenario import Client

ROOT = Path(__file__).resolve().parents[2]
README = (ROOT / "README.md").read_text()
ARCHITECTURE = (ROOT / "docs/architecture.md").read_text()
LANGUAGE = (ROOT / "docs/reference/scenarios.md").read_text()
PAGES = sorted((ROOT / "docs").rglob("*.md"))


def test_kafka_page_is_up_to_date() -> None:
    assert PAGE.read_text() == page(), "out of date: run `make generate`"


def test_the_architecture_shows_the_layers_that_import_linter_enforces() -> None:
    """That contract is exhaustive, so it has every package."""
    picture = ARCHITECTURE.split("## Packages")[1].split("```text")[1].split("```")[0]
    shown = [line.split("  ")[0] for line in picture.strip().splitlines()]
    contracts = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"]
    (packages,) = (contract for contract in contracts if contract["id"] == "packages")
    assert packages["exhaustive"]
    assert ["__main__", *shown] == packages["layers"]


def test_the_architecture_puts_each_package_in_one_tier() -> None:
    rows = re.findall(r"^\| (?:The cluster|Experiments|Products) \| (`.*?) \|", ARCHITECTURE, re.MULTILINE)
    packages = [path.parent.name for path in (ROOT / "cluster/fencepost").glob("*/__init__.py")]
    assert sorted(re.findall(r"\w+", " ".join(rows))) == sorted(packages)


def test_every_picture_is_shown() -> None:
    shown = re.findall(r"pictures/([\w./-]+)\)", README + "".join(page.read_text() for page in PAGES))
    pictures = ROOT / "docs/pictures"
    assert set(shown) == {path.relative_to(pictures).as_posix() for path in pictures.rglob("*.*")}


@pytest.mark.parametrize("path", TABLES, ids=lambda path: path.name)
def test_generated_tables_are_up_to_date(path) -> None:
    assert path.read_text() == with_tables(path), "out of date: run `make generate`"


def test_the_manual_lists_every_client_key() -> None:
    keys = [field.alias or name for name, field in Client.model_fields.items()]
    assert [key for key in keys if f"`{key}" not in LANGUAGE] == []


def test_every_relative_link_resolves_to_a_file() -> None:
    pages = [ROOT / "README.md", *PAGES]
    links = [(page, link) for page in pages for link in re.findall(r"\]\(([^)#:]+)\)", page.read_text())]
    assert len(links) > len(pages)
    assert [f"{page.name}: {link}" for page, link in links if not (page.parent / link).exists()] == []


def test_every_section_that_the_readme_links_to_exists() -> None:
    links = re.findall(r"\]\((docs/[^)#]+)#([^)]+)\)", README)
    assert links
    for path, anchor in links:
        headings = re.findall(r"^#+ (.*)", (ROOT / path).read_text(), re.MULTILINE)
        assert anchor in [heading.lower().replace(" ", "-").replace("'", "") for heading in headings], path


def test_the_index_links_to_every_page() -> None:
    index = ROOT / "docs/index.md"
    links = re.findall(r"\]\(([^)#]+)", index.read_text())
    assert {*PAGES} - {index.parent / link for link in links} == {index}


def test_no_page_names_a_commit() -> None:
    commit = re.compile(r"`(?=\d*[a-f])(?=[a-f]*\d)[0-9a-f]{7,40}`")
    assert [found for page in (ROOT / "README.md", *PAGES) for found in commit.findall(page.read_text())] == []


def test_the_command_reference_is_current_and_has_every_variable() -> None:
    text = generate_cli_page.PAGE.read_text()
    assert text == generate_cli_page.page(), "out of date: run `make generate`"
    source = "".join(path.read_text() for path in (ROOT / "cluster").rglob("*.py"))
    assert [name for name in re.findall(r"FENCEPOST_[A-Z_]+", source) if f"`{name}`" not in text] == []


def test_every_option_has_a_description() -> None:
    commands = generate_cli_page.all_commands()
    options = [(path, option) for path, command in commands for option in generate_cli_page.options_of(command)]
    assert options
    assert [(path, option.name) for path, option in options if not option.help] == []


def test_the_paths_in_the_developer_guides_exist() -> None:
    text = "".join((ROOT / "docs" / name).read_text() for name in ("architecture.md", "contributing.md"))
    linked_packages = re.findall(r"\]\(\.\./([\w/]+/__init__\.py)\)", text)
    text += "".join((ROOT / path).read_text() for path in linked_packages)
    paths = re.findall(r"`((?!build/)\w+/[\w/.-]*)`", text)
    assert paths
    folders = [ROOT, ROOT / "cluster/fencepost", *((ROOT / path).parent for path in linked_packages)]
    assert [path for path in paths if not any((folder / path).exists() for folder in folders)] == []
