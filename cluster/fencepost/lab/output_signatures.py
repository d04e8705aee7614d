"""Recognizes Fencepost's files by their content, where no manifest lists them.

That is the case in a cluster's data directory, in the folders of releases up to 0.11.0, and in copies that lack the
hidden files, such as CI artifacts.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import NamedTuple

_HEAD_BYTES = 4 << 20
_AUTHORED_SUFFIXES = (".yaml", ".yml", ".json", ".properties", ".py", ".java", ".sh", ".md", ".html", ".htm")
_PAGE = "<title>[^<]* · Fencepost</title>"
_PROGRESS_FILE = r'"format":\s*"fencepost-progress"'
_READY_FILE = r"\A\d+\n\Z"
_TABLE = r'\Aclient,topic,partition,offset,|\A\ufeff"file","student",'
"""The header of `run --records` or of `grade --output`."""


class _Signature(NamedTuple):
    """A file that matches `name` and has `content` is Fencepost's, and so are its `companions`, but one `exception`."""

    name: str
    content: str
    companions: str = ""
    exception: str = ""


_SIGNATURES = (
    _Signature(
        "result.json",
        r'\A\{\s*"scenario": .*"variant": .*"target": .*"verdict": ',
        "scenario.yaml metrics.csv events.jsonl* operations.jsonl* messages.jsonl* played.jsonl.gz",
    ),
    _Signature(
        "result.json",
        r'\A\{"service": .*"guarantee": .*"schedules": ',
        "report.html junit.xml */service-*.log */service.recording.json.gz",
    ),
    _Signature("report.html", _PAGE, "logs/*/**/*-[0-9]*.log logs/*/**/*.recording.json.gz"),
    _Signature("cluster.html", _PAGE, "report.html service-*.log service.recording.json.gz"),
    _Signature("junit.xml", r'<property name="seed" [^>]*>\s*<property name="target" '),
    _Signature("summary.json", r'\A\{"release": "[^"]*", "(summary|comparison)": '),
    _Signature("why.json", r'"as_written": .*"smallest_sets": '),
    _Signature("findings.json", r'\A\{\n  "findings": \[', "reassignment.json"),
    _Signature("sweep.csv", r"\Avariant,seed,verdict,"),
    _Signature("*.svg", r"\A<svg [^>]*'DejaVu Sans Condensed', sans-serif\" font-size=\"13\" role=\"group\""),
    _Signature("*.yaml", r"\A# Found by: fencepost explore "),
    _Signature(
        "index.html", r'id="embedded">\{"library": ', "*.yaml engine/* vendor/*/* static/vendor/*", "scenario.yaml"
    ),
    _Signature("notes.html", _PAGE),
    _Signature("*.js", r'\Adocument\.currentScript\.dataset\.packed = "'),
    _Signature("schemas.json", r'\A\{"schemas": \[.*"subjects": \{.*"levels": \{'),
    _Signature(
        "librdkafka.properties",
        r"\Asecurity\.protocol=",
        "users.properties client.properties admin.properties "
        "ca.pem ca-key.pem admin.pem client.pem nodes.pem broker.pem expired.pem",
    ),
)


def recognized_files(folder: Path) -> set[Path]:
    """Return the files of a folder and its subfolders that Fencepost wrote, as far as their content shows."""
    found: set[Path] = set()
    for signature in _SIGNATURES:
        for path in folder.glob(signature.name):
            if path.is_file() and re.search(signature.content, _head(path), re.DOTALL):
                found.add(path)
                companions = {other for pattern in signature.companions.split() for other in folder.glob(pattern)}
                found |= companions - {folder / signature.exception}
    return {path for path in found if path.is_file() and not path.is_symlink()}


def holds_work(path: Path) -> bool:
    """Whether a file has a student's answers, or is of a kind that people write, such as a scenario or a page."""
    head = _head(path)
    if re.search(_PROGRESS_FILE, head):
        return True
    is_generated = not head or re.search(f"{_PAGE}|{_READY_FILE}|{_TABLE}", head) is not None
    return path.suffix.lower() in _AUTHORED_SUFFIXES and not is_generated


def _head(path: Path) -> str:
    with path.open("rb") as file:
        return file.read(_HEAD_BYTES).decode(errors="replace")
