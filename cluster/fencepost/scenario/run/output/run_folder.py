"""Saves the runs of a command in a folder.

    runs/leader-crash-acks-all/20260102-030405-1/
        report.html  junit.xml          for all runs together
        findings.json  reassignment.json    for an imported cluster
        scenario.yaml  result.json  events.jsonl  operations.jsonl  metrics.csv
        topic-files/                    copies of the topics' schemas and records
        why.json                        the findings of --why
        messages.jsonl                  the network messages of a simulated run
        summary.json                    the web UI's Result page
        played.jsonl.gz                 the web UI's frames, so that it opens at once

With several variants or backends, each run has a subfolder. With `may_compress`, a long run has `.jsonl.gz` files.
"""

from __future__ import annotations

import base64
import copy
import glob
import json
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain, product
from pathlib import Path

import yaml
from msgspec import structs

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.metrics.series import metrics_csv
from fencepost.analysis.cluster.setting import setting_to_json
from fencepost.analysis.outcomes.checker import history_of, to_lines
from fencepost.analysis.report.html.page import ReportedRun, Section, diagram_of, render_page
from fencepost.analysis.report.html.replay import Replay, ReplayFold, replay_of
from fencepost.analysis.report.junit import junit_xml
from fencepost.analysis.report.player import head_of
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.base.release import __version__
from fencepost.base.trace.events import Traced
from fencepost.base.trace.programs import BatchReceived
from fencepost.lab.output_files import remove_own, require_own, safe_name, write_own, writing
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.language.programs.secret_list import secrets_of
from fencepost.scenario.run.checks.guarantees import setting_of
from fencepost.scenario.run.output.message_log import MessageLog
from fencepost.scenario.run.output.run_files import in_batches, write_chunks, write_events
from fencepost.scenario.run.output.topic_file_copies import FOLDER, copy_patterns, with_copied_files
from fencepost.scenario.run.phases.runner import Run

REPORT = "report.html"
MESSAGES_FILE = "messages.jsonl"
PLAYED_FILE = "played.jsonl.gz"
SUMMARY_FILE = "summary.json"
WHY_FILE = "why.json"
PLAIN_EVENTS_MAX = 200_000
"""A longer trace may be compressed. Scripts read the plain files of shorter ones, so the limit must not fall."""

FINDINGS_FILE = "findings.json"
REASSIGNMENT_FILE = "reassignment.json"
SUMMARY_FILES = (SUMMARY_FILE, PLAYED_FILE)

_JUNIT_FILE = "junit.xml"
_TRACE_FILES = tuple(f"{name}.jsonl{suffix}" for name in ("events", "operations", "messages") for suffix in ("", ".gz"))
_RUN_FILES = ("scenario.yaml", "result.json", "metrics.csv", WHY_FILE, *SUMMARY_FILES, *_TRACE_FILES)
RESULT_FILES = (REPORT, _JUNIT_FILE, FINDINGS_FILE, REASSIGNMENT_FILE, "sweep.csv", "*.svg", *_RUN_FILES)
"""What any earlier command may have left at the top of a folder, and would be mistaken for part of a new result."""
_TOP_NAMES = (REPORT, _JUNIT_FILE, FINDINGS_FILE, REASSIGNMENT_FILE, "logs", FOLDER, *_RUN_FILES)


class ReportRecorder:
    """Collects what a report needs while a run is simulated. Pass `on_model` and `on_message` to `run_in`.

    The frames then come from the model of the checks, so that the trace is folded only once.
    """

    def __init__(self, plan: Plan, seed: int) -> None:
        self.messages = MessageLog()
        self._head = head_of(resolved_document(plan, seed), variant=plan.variant, seed=seed, target="sim")
        self._fold: ReplayFold | None = None

    def on_model(self, model: TraceModel) -> None:
        """Follow the run's model."""
        self._fold = ReplayFold(model, self._head, self.messages.follow())

    def on_message(self, traced: Traced) -> None:
        """Record a network message."""
        self.messages.append(traced)

    def finish(self, done: Run) -> Replay | None:
        """Release the model, and return the replay. A run on real processes has none, and is folded later."""
        fold, self._fold = self._fold, None
        return None if fold is None else fold.finish(done.result)


class RunFolder:
    """Saves each run as it ends. Raises OSError if it cannot write, and LabError if a user's file is in the way.

    `scenario` is the name of the run without a variant.
    """

    def __init__(
        self,
        place: Path,
        *,
        has_variants: bool,
        has_targets: bool = False,
        may_compress: bool = False,
        scenario: str = "",
        report_name: str = REPORT,
    ) -> None:
        self._may_compress = may_compress
        self._scenario = scenario
        self.place = place
        self.report = place / report_name
        """The path of the HTML report, which `finish` writes."""
        self.has_report = False
        """Whether that file is this command's."""
        self._has_targets = has_targets
        self._has_variants = has_variants
        self._runs: list[ReportedRun] = []
        self._resolved: Document = {}
        self._findings: Section | None = None
        self._table: Section | None = None
        self.unfinished: Sequence[tuple[str | None, str]] = ()
        """Each variant that crashed or did not run, with the reason."""
        self.newest: Path | None = None
        """The folder of the run that was added last."""

    def patterns(self, plans: Sequence[Plan], targets: Iterable[str] = ("",)) -> list[str]:
        """Return the files that saving these runs would replace or delete, for `require_folder`."""
        patterns = [self.report.name, _JUNIT_FILE, *SUMMARY_FILES]
        if plans[0].scenario.imported is not None:
            patterns += [FINDINGS_FILE, REASSIGNMENT_FILE]
        for plan, target in product(plans, targets):
            subfolder = self._subfolder(plan.variant, target)
            prefix = Path(glob.escape(str(subfolder)))
            patterns += [str(prefix / name) for name in (*_RUN_FILES, *copy_patterns(plan, self.place / subfolder))]
        return patterns

    def add(self, plan: Plan, done: Run, messages: Iterable[Traced] = (), replay: Replay | None = None) -> None:
        """Save one run and its network messages. `replay` is from a `ReportRecorder`."""
        self._scenario = self._scenario or done.result.scenario
        place = self.place / self._subfolder(done.result.variant, done.result.target)
        require_own(place, copy_patterns(plan, place))
        with writing(place, _RUN_FILES):
            remove_own(place, _RUN_FILES)  # an earlier run may have had more files
            self.newest = place
            self._write(place, plan, done, messages, replay)

    def _write(self, place: Path, plan: Plan, done: Run, messages: Iterable[Traced], replay: Replay | None) -> None:
        result = done.result
        resolved = resolved_document(plan, result.seed)
        text = yaml.safe_dump(with_copied_files(resolved, plan, place), sort_keys=False, allow_unicode=True, width=120)
        (place / "scenario.yaml").write_text(text, encoding="utf-8")
        (place / "result.json").write_text(json.dumps(result.to_json(), indent=2) + "\n", encoding="utf-8")
        save_summary(place, summary=run_summary(result))
        compress = self._may_compress and len(done.trace) > PLAIN_EVENTS_MAX
        write_events(place / "events.jsonl", _saved_trace(plan, done.trace), compress=compress)
        if messages:
            write_events(place / MESSAGES_FILE, messages, compress=compress)
        lines = chain([json.dumps(setting_to_json(setting_of(plan)))], to_lines(done.history or history_of(done.trace)))
        chunks = ("\n".join([*batch, ""]).encode() for batch in in_batches(lines))
        write_chunks(place / "operations.jsonl", chunks, compress=compress)
        replay = replay or replay_of(result, resolved, done.trace, messages)
        (place / "metrics.csv").write_text(metrics_csv(replay.metric_rows), encoding="utf-8")
        if replay.has_frames:
            (place / PLAYED_FILE).write_bytes(base64.b64decode(replay.packed))
        folder = place.relative_to(self.place).as_posix()
        self._runs.append(ReportedRun(result, replay.packed, folder, diagram_of(result, done.trace, messages)))
        self._resolved = self._resolved or resolved

    def _subfolder(self, variant: str | None, target: str) -> Path:
        name = safe_name(variant, (self._scenario, *_TOP_NAMES)) if variant else self._scenario
        return Path(name if self._has_variants else "", target if self._has_targets else "")

    def part(self) -> RunFolder:
        """Return the same folder without runs. Another process adds some, and returns it for `merge`."""
        part = copy.copy(self)
        part._runs, part._resolved, part.newest = [], {}, None
        return part

    def merge(self, part: RunFolder) -> None:
        """Include the runs that were saved through a part."""
        self._runs += part._runs
        self._resolved = self._resolved or part._resolved
        self.newest = part.newest or self.newest

    def add_findings(self, findings: Section, documents: Mapping[str, object]) -> None:
        """Put a section at the top of the report, and write JSON files. None removes the file of an earlier run."""
        self._findings = findings
        for name, document in documents.items():
            if document is None:
                remove_own(self.place, [name])
            else:
                write_own(self.place / name, json.dumps(document, indent=2) + "\n")

    @property
    def runs(self) -> Sequence[ReportedRun]:
        """The saved runs."""
        return self._runs

    def add_table(self, table: Section) -> None:
        """Open the report on a table of runs. A single variant on one backend has no need for one."""
        self._table = table if self._has_variants or self._has_targets else None

    def add_why(self, result: RunResult, findings: Section) -> None:
        """Add the findings of `--why` to a saved run and to its page of the report."""
        (index,) = (index for index, run in enumerate(self._runs) if run.result.variant == result.variant)
        write_own(self.place / self._runs[index].folder / WHY_FILE, json.dumps(findings.data, indent=2) + "\n")
        self._runs[index] = self._runs[index]._replace(why=findings)

    def finish(self) -> None:
        """Write the report and the JUnit file for the added runs. Does nothing if there are none."""
        if not self._runs:
            return
        write_own(self.place / _JUNIT_FILE, junit_xml([run.result for run in self._runs], self.unfinished))
        if self._table is not None:
            save_summary(self.place, comparison=self._table.data)
        write_own(self.report, render_page(self._resolved, self._runs, self._findings, self._table))
        self.has_report = True


def save_summary(folder: Path, **parts: object) -> None:
    """Write what the web UI opens first, which replaces whatever an earlier command saved in the folder."""
    remove_own(folder, [PLAYED_FILE])
    write_own(folder / SUMMARY_FILE, json.dumps({"release": __version__, **parts}) + "\n")


def _saved_trace(plan: Plan, trace: Iterable[Traced]) -> Iterable[Traced]:
    """Omit the content of batches if it could have a program's secrets. Compression would defeat a mask."""
    if not any(secrets_of(plan.document["clients"][name]) for name in plan.programs):
        return trace
    return (
        structs.replace(traced, event=structs.replace(traced.event, content=""))
        if isinstance(traced.event, BatchReceived)
        else traced
        for traced in trace
    )
