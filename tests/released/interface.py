"""The names that programs may rely on. `make release-interface` stores those of the current version."""

import json
import re
import sys
from pathlib import Path

from tests.released import declared, printed

from fencepost import __version__

ROOT = Path(__file__).parents[2]
STORED = Path(__file__).with_name("interfaces")

PARTS = {
    "commands": declared.commands,
    "routes": declared.routes,
    "http-fields": declared.http_fields,
    "scenario-keys": declared.scenario_keys,
    "python-names": declared.python_names,
    "positional-parameters": declared.positional_parameters,
    "result-fields": printed.result_fields,
    "command-fields": printed.command_fields,
    "cluster-fields": printed.cluster_fields,
    "csv-columns": printed.csv_columns,
}

ORDERED_PARTS = ("positional-parameters", "csv-columns")
"""Programs use these names by position, so new ones must follow the released ones."""

PYTHON_PARTS = ("python-names", "positional-parameters")
JSON_PARTS = ("result-fields", "command-fields", "cluster-fields")


def breaking_changes(part, released, current):
    """Yield a sentence for each released name that is gone or has moved."""
    for subject, names in released.items():
        if subject not in current:
            yield f"{subject} is gone"
        elif gone := [name for name in names if name not in current[subject]]:
            yield f"{subject} lacks {', '.join(gone)}"
        elif part in ORDERED_PARTS and current[subject][: len(names)] != names:
            yield f"{subject} no longer begins with {', '.join(names)}"


def words_in_manual():
    """Return the identifiers in the manual's examples and code spans."""
    manual = "\n".join(path.read_text() for path in [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")])
    return set(re.findall(r"\w+", " ".join(re.findall(r"```.*?```|`[^`\n]+`", manual, re.DOTALL))))


def documented(rows, words):
    """Yield the rows with only the names that the manual shows. `--help` and the schemas show the other parts."""

    def is_shown(path):
        return words.issuperset(re.findall(r"\w+", path.replace(".__init__", "")))

    for part, subject, names in rows:
        is_module_member = part in PYTHON_PARTS and subject != "pytest fixtures"
        if is_module_member and not is_shown(subject):
            continue
        if part == "python-names" or part in JSON_PARTS:
            yield part, subject, list(filter(is_shown, names))
        else:
            yield part, subject, names


def store_release():
    path = STORED / f"{__version__}.jsonl"
    if path.exists():
        sys.exit(f"{path} exists, and a release does not change. Set a new version first.")
    rows = [(part, subject, names) for part, read in PARTS.items() for subject, names in read().items()]
    (previous,) = STORED.glob("*.jsonl")
    path.write_text("".join(json.dumps(row) + "\n" for row in documented(rows, words_in_manual())))
    previous.unlink()
    print(f"Wrote {path}.")


def released_names(path, part):
    rows = map(json.loads, path.read_text().splitlines())
    return {subject: names for row_part, subject, names in rows if row_part == part}


if __name__ == "__main__":
    store_release()
