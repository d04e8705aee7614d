"""`make help` describes every target."""

import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ONLY_PREREQUISITES = {"axe-core"}


def test_help_lists_every_target_under_a_heading():
    targets = re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.MULTILINE)
    printed = subprocess.check_output(["make", "--silent", "--no-print-directory", "help"], cwd=ROOT, text=True)
    assert printed.startswith("Start here\n  demo ")
    listed = re.findall(r"^  (\S+) +\S", printed, re.MULTILINE)
    assert listed == [target for target in targets if target not in ONLY_PREREQUISITES]
