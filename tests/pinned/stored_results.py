"""The files that hold the pinned results.

    results/KIND/CASE.txt    a summary of each run of a case: verdict, counts, causes and the parts of each wait
    results/wording/         the whole text of a dozen cases, and the sentences of their JSON
    results/checksums.json   for each run, checksums of its trace and of all figures and names in its JSON and its text
    results/fields.json      each JSON field, and a case that has it. tests/released checks that none disappears

The checksums catch what a summary omits. They share one file, because a new trace event or field changes them all.
"""

import difflib
import fcntl
import json
from contextlib import contextmanager
from pathlib import Path

STORED = Path(__file__).with_name("results")

WITH_WORDING = (
    "scenarios/demo",
    "scenarios/isr-or-majority",
    "scenarios/max-poll-eviction",
    "scenarios/rolling-upgrade",
    "scenarios/topic-fills-disk",
    "scenarios/zombie-producer",
    "oracle/8",
    "oracle/23",
    "services/dead-letter-acks-1",
    "services/join-in-memory",
    "services/outbox-respond-first",
    "services/sum",
)
"""Chosen to have many different sentences in few lines."""


class Pins:
    """Compares the outputs of a case, such as `scenarios/demo`, with the stored ones, or stores them."""

    def __init__(self, folder=STORED):
        self.folder = folder
        self.checksums = folder / "checksums.json"
        self.fields = folder / "fields.json"

    def differences(self, case, outputs, summarize):
        """Return a diff, which is empty if nothing changed."""
        pairs = {
            str(path.relative_to(self.folder)): (path.read_text(encoding="utf-8") if path.exists() else "", text)
            for path, text in self._texts(case, outputs, summarize).items()
        }
        stored_checksums = read_index(self.checksums).get(case, [])
        pairs[self.checksums.name] = "\n".join(stored_checksums), "\n".join(output.checksums() for output in outputs)
        stored_fields = read_index(self.fields)
        pairs[self.fields.name] = _index_text(stored_fields), _index_text(_with_fields(stored_fields, case, outputs))
        return _diff(pairs)

    def differences_of_runs(self, case, outputs_by_position, summarize):
        """Return a diff of the summaries and checksums of only some runs of a case."""
        summaries = self.text_paths(case)[0].read_text(encoding="utf-8").split("\n\n")
        checksums = read_index(self.checksums)[case]
        pairs = {}
        for position, output in outputs_by_position.items():
            pairs[f"{case}.txt, run {position + 1}"] = summaries[position], summarize(output.document)
            pairs[f"{self.checksums.name}, run {position + 1}"] = checksums[position], output.checksums()
        return _diff(pairs)

    def store(self, case, outputs, summarize):
        for path, text in self._texts(case, outputs, summarize).items():
            path.parent.mkdir(exist_ok=True)
            path.write_text(text, encoding="utf-8")
        with edited_index(self.checksums) as checksums:
            checksums[case] = [output.checksums() for output in outputs]
        with edited_index(self.fields) as fields:
            current = _with_fields(fields, case, outputs)
            fields.clear()
            fields.update(current)

    def text_paths(self, case):
        """Return the file of a case's summary, and that of its wording if it has one."""
        wording = [self.folder / "wording" / f"{case.replace('/', '-')}.txt"] if case in WITH_WORDING else []
        return [self.folder / f"{case}.txt", *wording]

    def field_names(self, kind):
        """Return the paths of the JSON fields that the cases of a kind have, such as `checks[].id`."""
        names = (name.partition(" ") for name in read_index(self.fields))
        return [field for own_kind, _, field in names if own_kind == kind]

    def _texts(self, case, outputs, summarize):
        summary = "\n".join(summarize(output.document) for output in outputs)
        wording = "\n".join(output.wording() for output in outputs)
        return dict(zip(self.text_paths(case), (summary, wording), strict=False))


def _diff(pairs):
    return "\n".join(
        line
        for name, (stored, current) in pairs.items()
        for line in difflib.unified_diff(stored.splitlines(), current.splitlines(), name, "now", n=1, lineterm="")
    )


def _with_fields(index, case, outputs):
    """Remove the fields that `case` was listed for and has lost, and list it for those that are new."""
    kind = case.partition("/")[0]
    present = {f"{kind} {field}" for output in outputs for field in field_paths(output.document)}
    kept = {field: listed for field, listed in index.items() if listed != case or field in present}
    return dict.fromkeys(present, case) | kept


def field_paths(value, path=""):
    """Yield the path of each field in a JSON value, such as `checks[].id`."""
    if isinstance(value, list):
        for item in value:
            yield from field_paths(item, f"{path}[]")
    elif isinstance(value, dict):
        for name, item in value.items():
            field = f"{path}.{name}" if path else name
            yield field
            if name not in ("patch", "final_values"):  # their keys are a scenario's settings and a service's data
                yield from field_paths(item, field)


def read_index(path):
    return json.loads(path.read_text(encoding="utf-8"))


@contextmanager
def edited_index(path):
    """Yield the JSON object in a file, and then store it with a line for each key."""
    with path.open("r+", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # several workers may rewrite it
        index = json.load(file)
        yield index
        file.seek(0)
        file.truncate()
        file.write(_index_text(index))


def _index_text(index):
    lines = [f"{json.dumps(key)}: {json.dumps(index[key], sort_keys=True)}" for key in sorted(index)]
    return "{\n" + ",\n".join(lines) + "\n}\n"
