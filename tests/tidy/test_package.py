"""The package works without the checkout around it."""

import re
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def test_description_has_no_relative_link():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    assert re.findall(r"\]\((?!https://)[^)]*\)", (ROOT / project["readme"]).read_text()) == []
