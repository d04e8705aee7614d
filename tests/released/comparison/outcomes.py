"""What a program can read of a command's result, and how two results differ. Prose and figures may change."""

import csv
import json
import re
from dataclasses import dataclass

VERDICT = re.compile(r"^(?:AS EXPECTED|DIFFERENT|INCONCLUSIVE|PASS|FAIL)[A-Z-]*\b", re.MULTILINE)
VERDICT_FIELDS = ("verdict", "outcome")
PROSE_FIELDS = ("caveat", "caveats", "detail", "evidence", "notes", "problem", "remarks", "story", "warnings")
"""Explanations for people. The field must stay, but there may be nothing to explain."""

EMPTY = (None, "", [], {})


@dataclass(frozen=True)
class Outcome:
    exit_code: int
    verdicts: list[str]
    files: set[str]
    documents: dict[str, list]
    """The objects or rows of each JSON and CSV output, by file name."""


def read_outcome(directory):
    """Read a directory that has the files `exit-code` and `stdout.*`, and whatever the command saved."""
    files, documents = set(), {}
    for path in sorted(directory.rglob("*.*")):
        name = path.relative_to(directory).as_posix()
        files.add(name)
        if path.suffix == ".json":
            documents[name] = list(_json_documents(path.read_text()))
        elif path.suffix == ".csv":
            documents[name] = list(csv.DictReader(path.read_text().splitlines(keepends=True)))
    (stdout,) = directory.glob("stdout.*")
    return Outcome(int((directory / "exit-code").read_text()), VERDICT.findall(stdout.read_text()), files, documents)


def _json_documents(text):
    while text := text.lstrip():
        document, end = json.JSONDecoder().raw_decode(text)
        yield document
        text = text[end:]


def differences(old, new):
    found = []
    if old.exit_code != new.exit_code:
        found.append(f"the exit code changed from {old.exit_code} to {new.exit_code}")
    if old.verdicts != new.verdicts:
        found.append(f"the verdict lines changed from {old.verdicts} to {new.verdicts}")
    found += [f"{name} is missing" for name in sorted(old.files - new.files)]
    for name, document in old.documents.items():
        if name in new.documents:
            found += _changed_fields(document, new.documents[name], name)
    return list(dict.fromkeys(found))


def _changed_fields(old, new, path):
    field = path.rpartition(".")[2]
    if old == new or old in EMPTY or field in PROSE_FIELDS:
        return
    if new in EMPTY:
        yield f"{path} became empty"
    elif _json_type(old) != _json_type(new):
        yield f"{path} changed its type"
    elif isinstance(old, dict):
        for name, value in old.items():
            if name in new:
                yield from _changed_fields(value, new[name], f"{path}.{name}")
            else:
                yield f"{path}.{name} vanished"
    elif isinstance(old, list):
        yield from _changed_items(old, new, f"{path}[]")
    elif field in VERDICT_FIELDS:
        yield f"{path} changed from {old} to {new}"


def _json_type(value):
    return float if type(value) is int else type(value)


def _changed_items(old, new, path):
    """Compare checks by ID and runs by position. Other lists, such as events, depend on timing and are merged."""
    if not all(isinstance(item, dict) for item in old + new):
        return
    if all("id" in item for item in old + new):
        yield from _changed_fields({item["id"]: item for item in old}, {item["id"]: item for item in new}, path)
    elif "seed" in old[0] and not path.endswith(".points[]"):  # a page may choose other plots
        if len(new) != len(old):
            yield f"{path} has {len(new)} runs instead of {len(old)}"
        for old_run, new_run in zip(old, new, strict=False):
            yield from _changed_fields(old_run, new_run, path)
    else:
        yield from _changed_fields(_merged(old), _merged(new), path)


def _merged(items):
    """Return one object that has the first nonempty value of each field. Lists are joined."""
    merged = {}
    for item in items:
        for name, value in item.items():
            if merged.get(name) in EMPTY:
                merged[name] = value
            elif isinstance(value, list):
                merged[name] = merged[name] + value
    return merged
