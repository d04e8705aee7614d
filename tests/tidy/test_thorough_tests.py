"""Every test and file that tests/thorough.yaml names exists."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[2]
ENTRIES = yaml.safe_load((ROOT / "tests" / "thorough.yaml").read_text())


@pytest.mark.parametrize("entry", ENTRIES, ids=lambda entry: entry["tests"])
def test_entry_refers_to_existing_tests(entry: dict[str, str]) -> None:
    path, _, test = entry["tests"].partition("::")
    files = list(ROOT.glob(f"{path}*"))
    assert files, path
    assert not test or re.search(rf"def {test}", files[0].read_text()), test
    for part in entry.get("named", []):
        assert re.search(rf"def test\w*{part}", files[0].read_text()), part
    for named in re.findall(r"tests/[a-z_/]+(?:\.py)?", entry["instead"]):
        assert (ROOT / named).exists(), named
