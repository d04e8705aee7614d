"""The README and docs/ are consistent with the code."""

from __future__ import annotations

import re
from pathlib import Path

import generate_cli_page
from generate_kafka_page import PAGE, page

from fencepost.analysis.checks.registry import markdown
from fencepost.scenario.language.schema import Client

ROOT = Path(__file__).resolve().parents[2]
README = (ROOT / "README.md").read_text()
LANGUAGE = (ROOT / "docs" / "scenarios.md").read_text()


def test_kafka_page_is_up_to_date() -> None:
    assert PAGE.read_text() == page(), "docs/kafka.md is out of date: python tests/tidy/generate_kafka_page.py"


def test_the_table_of_scenarios_has_every_scenario() -> None:
    listed = re.findall(r"^\| `([a-z0-9-]+)` \|", LANGUAGE.split("## Explore")[0], flags=re.MULTILINE)
    assert sorted(listed) == sorted(path.stem for path in (ROOT / "scenarios").glob("*.yaml"))


def test_the_architecture_lists_every_package() -> None:
    architecture = (ROOT / "docs" / "architecture.md").read_text()
    picture = architecture.split("## Packages")[1].split("```text")[1].split("```")[0]
    named = {word for line in picture.splitlines() for word in re.findall(r"[a-z]+", line.split("  ")[0])}
    folders = {path.name for path in (ROOT / "cluster" / "fencepost").iterdir() if (path / "__init__.py").exists()}
    assert folders <= named


def test_the_manual_lists_every_invariant_and_every_client_key() -> None:
    manual = "".join(page.read_text() for page in sorted((ROOT / "docs").glob("*.md")))
    assert markdown() in manual, f"the table of invariants is out of date; it should be:\n{markdown()}"
    keys = [field.alias or name for name, field in Client.model_fields.items()]
    assert [key for key in keys if f"`{key}" not in LANGUAGE] == []


def test_every_relative_link_resolves_to_a_file() -> None:
    pages = [ROOT / "README.md", *(ROOT / "docs").glob("*.md")]
    links = [(page, link) for page in pages for link in re.findall(r"\]\(([^)#:]+)\)", page.read_text())]
    assert len(links) > len(pages)
    assert [f"{page.name}: {link}" for page, link in links if not (page.parent / link).exists()] == []


def test_every_page_of_docs_can_be_reached_from_the_readme() -> None:
    assert [page.name for page in (ROOT / "docs").glob("*.md") if f"docs/{page.name}" not in README] == []


def test_the_command_reference_is_current_and_has_every_variable() -> None:
    text = generate_cli_page.PAGE.read_text()
    assert text == generate_cli_page.page(), "docs/cli.md is out of date: python tests/tidy/generate_cli_page.py"
    source = "".join(path.read_text() for path in (ROOT / "cluster").rglob("*.py"))
    assert [name for name in re.findall(r"FENCEPOST_[A-Z_]+", source) if f"`{name}`" not in text] == []


def test_the_paths_in_the_developer_guides_exist() -> None:
    text = "".join((ROOT / "docs" / name).read_text() for name in ("architecture.md", "contributing.md"))
    paths = re.findall(r"`((?!build/)\w+/[\w/.]*)`", text)
    assert paths
    assert [
        path for path in paths if not (ROOT / path).exists() and not (ROOT / "cluster/fencepost" / path).exists()
    ] == []
