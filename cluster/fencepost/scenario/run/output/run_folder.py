"""Saves the runs of a command in a folder.

    runs/leader-crash-acks-all/20260102-030405-1/
        report.html  junit.xml          for all runs together
        findings.json  reassignment.json    for an imported cluster
        scenario.yaml  result.json  events.jsonl  operations.jsonl  metrics.csv
        why.json                        the findings of --why
        messages.jsonl                  the network messages of a simulated run
        summary.json                    the web UI's Result page
        played.jsonl.gz                 the web UI's frames, so that it opens at once

With several variants or backends, each run has a subfolder. With `may_compress`, a long run has `.jsonl.gz` files.
"""

from __future__ import annotations

import base64
import copy
import json
from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import chain
from pathlib import Path

import yaml

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.metrics.series import metrics_csv
from fencepost.analysis.cluster.setting import setting_to_json
from fencepost.analysis.outcomes.checker import history_of, to_lines
from fencepost.analysis.report import RunResult
from fencepost.analysis.report.html.page import RunPage, render_page, summarize_run
from fencepost.analysis.report.html.replay import PARTITIONS_MAX, Replay, ReplayFold, partitions_of, ranked_partitions
from fencepost.analysis.report.junit import junit_xml
from fencepost.analysis.report.player import head_of
from fencepost.analysis.report.run_clock import RunClock
from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.analysis.report.summary.of_table import comparison_summary, stored_run
from fencepost.analysis.report.variants import ComparedRun
from fencepost.base.release import __version__
from fencepost.base.trace.events import Traced
from fencepost.runtime.cache_directory import CacheDirectory
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.run.checks.guarantees import setting_of
from fencepost.scenario.run.output.message_log import MessageLog
from fencepost.scenario.run.output.run_files import in_batches, write_chunks, write_events
from fencepost.scenario.run.phases.runner import Run

REPORT = "report.html"
MESSAGES_FILE = "messages.jsonl"
PLAYED_FILE = "played.jsonl.gz"
SUMMARY_FILE = "summary.json"
WHY_FILE = "why.json"
PLAIN_EVENTS_MAX = 200_000
"""A longer trace may be compressed. Scripts read the plain files of shorter ones, so the limit must not fall."""

_JSON_LINES_FILES = ("events.jsonl", "operations.jsonl", MESSAGES_FILE)


class ReportRecorder:
    """Collects what a report needs while a run is simulated. Pass `on_model` and `on_message` to `run_in`.

    The frames then come from the model of the checks, so that the trace is folded only once.
    """

    def __init__(self, plan: Plan, seed: int) -> None:
        self.messages = MessageLog()
        self._scenario = resolved_document(plan, seed)
        self._head = head_of(self._scenario, variant=plan.variant, seed=seed, target="sim")
        self._fold: ReplayFold | None = None

    def on_model(self, model: TraceModel) -> None:
        """Follow the run's model."""
        self._fold = ReplayFold(model, self._head, partitions_of(self._scenario), self.messages.follow())

    def on_message(self, traced: Traced) -> None:
        """Record a network message."""
        self.messages.append(traced)

    def finish(self, done: Run) -> Replay | None:
        """Release the model, and return the replay. A run on real processes has none, and is folded later."""
        fold, self._fold = self._fold, None
        if fold is None:
            return None
        shown = ranked_partitions(self._scenario, done.result)[:PARTITIONS_MAX]
        return fold.finish(done.result, shown, RunClock.of(done.trace))


class RunFolder:
    """Saves each run as it ends. Raises OSError if it cannot write. `cache` is a directory for compiled code."""

    def __init__(
        self,
        place: Path,
        *,
        has_variants: bool,
        has_targets: bool = False,
        may_compress: bool = False,
        cache: Path | None = None,
    ) -> None:
        self._cache = None if cache is None else CacheDirectory(cache)
        self._may_compress = may_compress
        self.place = place
        self._has_targets = has_targets
        self._has_variants = has_variants
        self._pages: list[RunPage] = []
        self._results: list[RunResult] = []
        self._resolved: Document = {}
        self._findings_html = ""
        self.newest: Path | None = None
        """The folder of the run that was added last."""

    @property
    def report(self) -> Path:
        """The path of the HTML report, which `finish` writes."""
        return self.place / REPORT

    def add(self, plan: Plan, done: Run, messages: Iterable[Traced] = (), replay: Replay | None = None) -> None:
        """Save one run and its network messages. `replay` is from a `ReportRecorder`."""
        result = done.result
        place = self.place / self._subfolder(result)
        place.mkdir(parents=True, exist_ok=True)
        traces = (f"{name}{suffix}" for name in _JSON_LINES_FILES for suffix in ("", ".gz"))
        for name in (WHY_FILE, *traces):
            (place / name).unlink(missing_ok=True)  # remove stale files of an earlier run
        self.newest = place
        resolved = resolved_document(plan, result.seed)
        (place / "scenario.yaml").write_text(_yaml(resolved), encoding="utf-8")
        (place / "result.json").write_text(json.dumps(result.to_json(), indent=2) + "\n", encoding="utf-8")
        save_summary(place, summary=run_summary(result))
        compress = self._may_compress and len(done.trace) > PLAIN_EVENTS_MAX
        write_events(place / "events.jsonl", done.trace, compress=compress)
        if messages:
            write_events(place / MESSAGES_FILE, messages, compress=compress)
        lines = chain([json.dumps(setting_to_json(setting_of(plan)))], to_lines(done.history or history_of(done.trace)))
        chunks = ("\n".join([*batch, ""]).encode() for batch in in_batches(lines))
        write_chunks(place / "operations.jsonl", chunks, compress=compress)
        self._results.append(result)
        page = summarize_run(result, resolved, done.trace, messages, replay)
        (place / "metrics.csv").write_text(metrics_csv(page.metric_rows), encoding="utf-8")
        if page.packed:
            (place / PLAYED_FILE).write_bytes(base64.b64decode(page.packed))
        self._pages.append(replace(page, metric_rows=()))  # the report has only their charts
        self._resolved = self._resolved or resolved

    def _subfolder(self, result: RunResult) -> Path:
        variant = (result.variant or result.scenario) if self._has_variants else ""
        return Path(variant, result.target if self._has_targets else "")

    def part(self) -> RunFolder:
        """Return the same folder without runs. Another process adds some, and returns it for `merge`."""
        part = copy.copy(self)
        part._pages, part._results, part._resolved, part.newest = [], [], {}, None
        return part

    def merge(self, part: RunFolder) -> None:
        """Include the runs that were saved through a part."""
        self._pages += part._pages
        self._results += part._results
        self._resolved = self._resolved or part._resolved
        self.newest = part.newest or self.newest

    def add_findings(self, html: str, documents: Mapping[str, object]) -> None:
        """Put a section at the top of the report, and write JSON files. None removes the file of an earlier run."""
        self._findings_html = html
        for name, document in documents.items():
            if document is None:
                (self.place / name).unlink(missing_ok=True)
            else:
                (self.place / name).write_text(json.dumps(document, indent=2) + "\n", encoding="utf-8")

    def add_why(self, html: str, findings: Mapping[str, object]) -> None:
        """Add the findings of `--why` to the newest run and to its page of the report."""
        assert self.newest is not None
        (self.newest / WHY_FILE).write_text(json.dumps(findings, indent=2) + "\n", encoding="utf-8")
        self._pages[-1] = replace(self._pages[-1], why=html)

    def finish(self) -> None:
        """Write the report and the JUnit file for the added runs. Does nothing if there are none."""
        if not self._pages:
            return
        (self.place / "junit.xml").write_text(junit_xml(self._results), encoding="utf-8")
        if self._has_variants or self._has_targets:
            runs = [stored_run(ComparedRun.of(result)) for result in self._results]
            sources = [{"run": self._subfolder(result).as_posix()} for result in self._results]
            save_summary(self.place, comparison=comparison_summary(runs, sources))
        self.report.write_text(
            render_page(self._resolved, self._pages, self._cache, self._findings_html), encoding="utf-8"
        )


def save_summary(folder: Path, **parts: object) -> None:
    """Write what the web UI opens first, which replaces whatever an earlier command saved in the folder."""
    (folder / PLAYED_FILE).unlink(missing_ok=True)
    (folder / SUMMARY_FILE).write_text(json.dumps({"release": __version__, **parts}) + "\n", encoding="utf-8")


def _yaml(document: Document) -> str:
    text: str = yaml.safe_dump(document, sort_keys=False, allow_unicode=True, width=120)
    return text
