"""The invariants of one run, with the cluster state, timeline and ledger that they share."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from typing import Any

from fencepost.analysis.checks.availability import Availability
from fencepost.analysis.checks.causes import Causes
from fencepost.analysis.checks.evidence import Evidence
from fencepost.analysis.checks.history import Findings, HistoryReport, check_history, check_trace
from fencepost.analysis.checks.history_causes import PolledCauses
from fencepost.analysis.checks.invariant import Invariant
from fencepost.analysis.checks.judgement import Judgement, summarize
from fencepost.analysis.checks.ledger import Ledger
from fencepost.analysis.checks.loss_causes import LossCauses
from fencepost.analysis.checks.observed_consumers import check_consumers, check_group_ends
from fencepost.analysis.checks.observed_producers import check_producers, stored_records
from fencepost.analysis.checks.timeline import Timeline
from fencepost.analysis.model.cluster import ClusterState
from fencepost.analysis.model.setting import Setting
from fencepost.base.trace.events import Traced
from fencepost.base.trace.selection import Trace


class InvariantSet:
    """Invariants by name. An event goes to the model first."""

    def __init__(self, invariants: Iterable[Invariant], setting: Setting) -> None:
        self.setting = setting
        self.model = ClusterState(setting=setting)
        self.by_name: dict[str, Invariant] = {invariant.name: invariant for invariant in invariants}
        self.listeners: dict[str, list[Callable[[Traced], None]]] = {}
        """The handlers of each kind of event, in order."""
        self.trace = Trace()
        self.timeline = Timeline(setting, self.model)
        self.ledger = Ledger(self.timeline)
        self.availability = Availability(self.timeline)
        self.history: HistoryReport = check_history([])
        self.evidence = Evidence(0)
        self.judgements: tuple[Judgement, ...] = ()
        """What clients saw and why. `at_end` sets it, with `history` and `evidence`."""
        for fold in (self.timeline, self.ledger, self.availability):
            for kind, handler in fold.handlers.items():
                self.listeners.setdefault(kind, []).append(partial(_dispatch, handler))
        for invariant in self.by_name.values():
            invariant.begin(setting, self.model)
            self._listen(invariant)

    def share(self, model: ClusterState, trace: Trace) -> None:
        """Use the caller's model and trace, which it updates before it calls `listeners`."""
        self.model, self.trace = model, trace
        self.timeline.model = model
        model.setting = self.setting
        for invariant in self.by_name.values():
            invariant.begin(self.setting, model)

    def add(self, invariant: Invariant, past: Iterable[Traced]) -> None:
        """Add an invariant, and replay the past to it."""
        then = ClusterState(setting=self.setting)
        invariant.begin(self.setting, then)
        for traced in past:
            then.apply(traced)
            if traced.event.kind in invariant.kinds:
                invariant.on_event(traced)
        invariant.model = self.model
        self.by_name[invariant.name] = invariant
        self._listen(invariant)

    def _listen(self, invariant: Invariant) -> None:
        for kind in invariant.kinds:
            self.listeners.setdefault(kind, []).append(invariant.on_event)

    def on_event(self, traced: Traced) -> None:
        """Take one event in."""
        self.trace.append(traced)
        self.model.apply(traced)
        for listener in self.listeners.get(traced.event.kind, ()):
            listener(traced)

    def at_end(self, evidence: Evidence, start_us: int = 0) -> None:
        """Find and explain the clients' anomalies, and finish every invariant. Events are dated from `start_us`."""
        is_traced = self.timeline.configs.is_traced or bool(self.ledger.batches)
        compacted = {str(key): max(log.compacted_below for log in logs) for key, logs in self.timeline.logs.items()}
        read_us = evidence.time_us if evidence.read_back else None
        self.history = check_trace(self.trace, self.setting, read_us, compacted if is_traced else None)
        # Values are unique only if a workload sent them. Those of other producers are compared by `check_producers`.
        findings = Findings(
            one
            for one in self.history.findings.all()
            if one.process or not is_traced or one.anomaly not in ("duplicate", "moved")
        )
        observed = self.ledger.observed(evidence.since_us)
        evidence = replace(
            evidence, trace=self.trace, setting=self.setting, findings=findings, ledger=self.ledger, observed=observed
        )
        evidence = replace(evidence, records=stored_records(evidence))
        check_producers(evidence, self.history.versions)
        check_consumers(evidence)
        check_group_ends(evidence, self.history.history)

        losses = LossCauses(self.timeline, self.setting, start_us)
        causes = Causes(evidence, self.history.versions, losses) if is_traced else PolledCauses(evidence, self.history)
        self.judgements = summarize((finding, causes.explain(finding)) for finding in findings.all())
        self.evidence = evidence
        for invariant in self.by_name.values():
            if invariant.can_finish(evidence):
                invariant.at_end(self.evidence)


def _dispatch(handler: Callable[[Traced, Any], None], traced: Traced) -> None:
    handler(traced, traced.event)
