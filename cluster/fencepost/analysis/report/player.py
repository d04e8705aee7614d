"""The messages that the web UI plays, and the UI as one HTML file that works offline.

A run is a sequence of JSON objects: `{"head": ...}`, any number of `{"steps": [frames]}`, and `{"end": result}`.
Its `{"summary": ...}` comes anywhere after the head. A sweep, or a folder of runs, has `{"comparison": ...}` instead.
"""

from __future__ import annotations

import base64
import gzip
import json
import posixpath
import re
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from hashlib import blake2b
from html import escape
from pathlib import Path
from typing import Any

from fencepost.analysis.scenario_defaults import default_library, expanded_clients, is_program
from fencepost.analysis.views.encoding import frame_messages
from fencepost.analysis.views.frames import Frames, model_for_frames
from fencepost.base.trace.events import Traced

_PACKAGE = Path(__file__).parents[2]
ASSETS = _PACKAGE / "ui" / "frontend"

_CLIENT_KEYS = (
    "produce",
    "consume",
    "transact",
    "to",
    "acks",
    "group",
    "share-group",
    "commit",
    "work",
    "transactional-id",
    "partition",
    "rate",
    "joins-later",
)
_CLIENT_CONFIGS = (
    "batch.size",
    "linger.ms",
    "queue.buffering.max.ms",
    "enable.idempotence",
    "enable.auto.commit",
    "isolation.level",
    "transaction.timeout.ms",
)
"""The client configs that the views need. Others, such as passwords and environments, stay out of HTML files."""

_EMBEDDED = "<!-- embedded -->"
_MAIN_SCRIPT = '<script type="module" src="static/main.js"></script>'
_REPORT_POLICY = (
    '<meta http-equiv="Content-Security-Policy" '
    """content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline' data:">"""
)
_ICON = re.compile(r'<link rel="icon"[^>]*>\n')
_STYLESHEET = re.compile(r'<link rel="stylesheet" href="static/([a-z]+\.css)">\n')
_IMPORT = re.compile(r'from "(\.[\w./-]+\.js)";')
_JSDOC = re.compile(r"/\*\*.*?\*/", re.DOTALL)
_INDENTATION_AND_COMMENT = re.compile(r"\n *(?://.*)?")
"""With JSDoc, they are a quarter of the modules that every report and export embeds."""


def workloads_of(scenario: Mapping[str, Any]) -> dict[str, Any]:
    """Return a scenario's built-in clients, as the views need them."""
    return {
        name: {
            **{key: client[key] for key in _CLIENT_KEYS if key in client},
            "library": client.get("library", default_library(scenario)),
            "config": {key: value for key, value in (client.get("config") or {}).items() if key in _CLIENT_CONFIGS},
        }
        for name, client in expanded_clients(scenario).items()
        if not is_program(client)
    }


def head_of(scenario: Mapping[str, Any], *, variant: str | None, seed: int, target: str) -> dict[str, Any]:
    """Return the run's metadata, which precedes its frames. `scenario` is the resolved document."""
    brokers = (scenario.get("cluster") or {}).get("brokers")
    named = [broker for broker in brokers if isinstance(broker, dict)] if isinstance(brokers, list) else []
    return {
        "name": scenario.get("name", ""),
        "variant": variant or "",
        "seed": seed,
        "target": target,
        "run": "",
        "clients": workloads_of(scenario),
        "lesson": {},
        "is_incident": bool(scenario.get("incident")),
        "racks": {broker.get("id"): broker.get("rack") for broker in named},  # older traces have no racks
        "model": model_version(),
    }


def run_messages(
    scenario: Mapping[str, Any], result: Mapping[str, Any], events: Iterable[Traced]
) -> Iterator[dict[str, Any]]:
    """Yield all messages of a finished run."""
    yield {"head": head_of(scenario, variant=result.get("variant"), seed=result["seed"], target=result["target"])}
    yield from frame_messages(Frames(model_for_frames(workloads_of(scenario))).steps(events))
    yield {"end": result}


class Packer:
    """Packs encoded messages as the UI unpacks them: gzip in base64."""

    def __init__(self, level: int = 5) -> None:
        self._compressor = zlib.compressobj(level, wbits=zlib.MAX_WBITS | 16)
        self._chunks: list[bytes] = []

    def add(self, line: str) -> None:
        """Append a message."""
        self._chunks.append(self._compressor.compress(f"{line}\n".encode()))

    def finish(self) -> str:
        """Return all messages."""
        return base64.b64encode(b"".join(self._chunks) + self._compressor.flush()).decode()


def pack(lines: Iterable[str], level: int = 5) -> str:
    """Return encoded messages in the form of `Packer`."""
    packer = Packer(level)
    for line in lines:
        packer.add(line)
    return packer.finish()


def saved_messages(path: Path) -> list[str]:
    """Return the messages that a saved run has cached; none if they are missing, damaged or from another release."""
    try:
        lines = gzip.decompress(path.read_bytes()).decode().rstrip("\n").split("\n")
        return lines if json.loads(lines[0])["head"].get("model") == model_version() else []
    except (OSError, EOFError, zlib.error, ValueError, LookupError):
        return []  # the caller folds the trace again


@cache
def model_version() -> str:
    """Return a hash of the code that makes frames and summaries."""
    digest = blake2b(digest_size=8)
    for package in ("cluster", "logs", "clients", "outcomes", "outages", "views", "report"):
        for path in sorted((_PACKAGE / "analysis" / package).rglob("*.py")):
            digest.update(path.read_bytes())
    return digest.hexdigest()


def script_json(value: object) -> str:
    """Return JSON that is safe inside a script element."""
    return json.dumps(value).replace("<", "\\u003c")


def import_map(entry: str) -> str:
    """Return a script element that holds modules as data URLs, because a local file cannot import other files."""
    urls = {
        name: f"data:text/javascript;base64,{base64.b64encode(source.encode()).decode()}"
        for name, source in _modules(entry).items()
    }
    return f'<script type="importmap">{script_json({"imports": urls})}</script>'


def _modules(entry: str) -> dict[str, str]:
    """Return the source of a module and of all that it imports, by the names that those sources use."""
    sources: dict[str, str] = {}
    pending = [entry]
    while pending:
        name = pending.pop()
        if name not in sources:
            sources[name], imported = _linked(name)
            pending += imported
    return sources


def _linked(name: str) -> tuple[str, list[str]]:
    """Return a module without comments and relative imports, and the modules that it imports."""
    imported = []

    def absolute(match: re.Match[str]) -> str:
        imported.append(posixpath.normpath(posixpath.join(posixpath.dirname(name), match[1])))
        return f'from "{imported[-1]}";'

    source = _JSDOC.sub("", _INDENTATION_AND_COMMENT.sub("\n", f"\n{asset(name)}")[1:])
    return _IMPORT.sub(absolute, source), imported


def standalone_page(embedded: Mapping[str, Any]) -> str:
    """Return the UI of an exported course as one file. app/backend.js describes `embedded`."""
    page = _STYLESHEET.sub(lambda match: f"<style>\n{asset(match[1])}</style>", _ICON.sub("", asset("index.html")))
    # This module starts loading the simulator, which then need not wait for all the others.
    engine = '<script type="module">import "app/backend.js";</script>' if embedded.get("engine") else ""
    scripts = import_map("main.js") + _data_script(embedded) + engine
    return page.replace(_MAIN_SCRIPT, '<script type="module">import "main.js";</script>').replace(_EMBEDDED, scripts)


def report_page(
    name: str, text: str, embedded: Mapping[str, Any], *, entry: str = "main.js", stylesheets: Sequence[str] = ()
) -> str:
    """Return the Result page as one file, which shows `text` if scripts are off. app/backend.js describes `embedded`.

    The file has the modules that `entry` needs, and by default all stylesheets. report.js unpacks them.
    """
    page = asset("index.html")
    style = "".join(map(asset, stylesheets or _STYLESHEET.findall(page)))
    code = pack([json.dumps({"entry": entry, "modules": _modules(entry), "style": style})], level=4)
    parts = {
        "<title>Fencepost</title>": f"{_REPORT_POLICY}\n<title>{escape(name)} · Fencepost</title>",
        "<noscript>The web UI needs JavaScript.</noscript>": f'<pre id="text">{escape(text, quote=False)}</pre>',
        _EMBEDDED: _data_script(embedded),
        _MAIN_SCRIPT: f'<script data-code="{code}">\n{asset("report.js")}</script>',
    }
    page = _STYLESHEET.sub("", _ICON.sub("", page))
    return re.sub("|".join(map(re.escape, parts)), lambda match: parts[match[0]], page)


def _data_script(embedded: Mapping[str, Any]) -> str:
    return f'<script type="application/json" id="embedded">{script_json(embedded)}</script>'


def asset(name: str) -> str:
    """Return a file of the UI."""
    return (ASSETS / name).read_text(encoding="utf-8")
