"""The checks that every run includes, and the anomalies and record history that go with them."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Sequence

from fencepost.analysis.causes.facts import Fact
from fencepost.analysis.causes.loss_causes import LossCauses
from fencepost.analysis.causes.summary import AnomalySummary
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import white_box_of
from fencepost.analysis.report import Anomaly, CheckResult, RecordStory, RunResult, build_story
from fencepost.analysis.report.fault_duration import is_among
from fencepost.analysis.report.result import ProvenFact
from fencepost.analysis.report.story import ObservedAppend
from fencepost.analysis.verdicts import PASS
from fencepost.base.trace.event import Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.run.checks.verdicts import NEEDS_READ_BACK, NOT_READ_BACK, VIOLATIONS_SHOWN_MAX

SETTINGS_CHECK = "settings"

_WITH_STORY = (
    "unseen",
    "vanished",
    "lost-write",
    "duplicate",
    "moved",
    "nonmonotonic-send",
    "inconsistent-offsets",
    "aborted-read",
)
"""The anomalies that concern one record, most interesting first."""


def check_contract(summaries: Sequence[AnomalySummary], is_read: bool) -> CheckResult:
    """Check that every anomaly that clients saw has an explanation."""
    bugs = [summary for summary in summaries if not summary.permitted]
    detail = bugs[0].sentence if bugs else "every anomaly is permitted" if summaries else ""
    return CheckResult(
        id="contract",
        kind="finally",
        statement="clients saw nothing that the configuration does not permit",
        outcome="violated" if bugs else "holds" if is_read else "unknown",
        expected="holds",
        detail=detail if is_read else NEEDS_READ_BACK,
        violations=tuple(f"{summary.anomaly}: {summary.first}" for summary in bugs),
        violation_count=sum(summary.count for summary in bugs),
    )


def check_invariants(invariants: InvariantSet, start_us: int, until_us: float = math.inf) -> CheckResult:
    """Check the broker invariants up to a time, apart from violations that follow from a permitted loss."""
    losses = LossCauses(invariants.timeline, invariants.setting, start_us)
    names = white_box_of(invariants.setting)
    seen = [invariants.by_name[name] for name in names if name in invariants.by_name]
    violations = [
        (invariant, violation)
        for invariant in seen
        for violation in invariant.violations
        if invariants.evidence.since_us <= violation.time_us < until_us
    ]
    bugs = [
        f"{invariant.name}: {violation.message} [{(violation.time_us - start_us) / US_PER_SECOND:.3f}s]"
        for invariant, violation in violations
        if losses.violation(invariant.permitted_as, violation.partition, violation.offset, violation.time_us) is None
    ]
    is_complete = len(seen) == len(names)
    detail = "apart from permitted losses" if violations else ""
    if not is_complete:
        detail = f"{len(seen)} of them can be observed on this backend"
    return CheckResult(
        id="invariants",
        kind="always",
        statement=f"all {len(names)} broker invariants",
        outcome="violated" if bugs else "holds" if is_complete else "unknown",
        expected="holds",
        detail=f"{len(bugs)}: first {bugs[0]}" if bugs else detail,
        violations=tuple(bugs[:VIOLATIONS_SHOWN_MAX]),
        violation_count=len(bugs),
        unseen=not is_complete and not bugs,
    )


def check_settings_reached(result: RunResult, paths: Collection[str]) -> CheckResult | None:
    """Return an undecided check if a run would pass without having tried one of the settings that the user changed."""
    unreached = [remark.text for remark in result.remarks if remark.untried and is_among(remark.untried, paths)]
    if not unreached or result.verdict != PASS.run:
        return None
    detail = f"{'; '.join(unreached)}. Raise `duration`, or choose another value"
    return CheckResult(SETTINGS_CHECK, "finally", "every changed setting was tried", "unknown", "holds", detail)


def check_recovery(failure: str, is_read: bool) -> CheckResult:
    """Check that the healed cluster recovered, accepted writes and returned all records."""
    failure = failure or ("" if is_read else NOT_READ_BACK)
    statement = "the cluster recovers after healing, and every partition can be read"
    return CheckResult("recovered", "finally", statement, "violated" if failure else "holds", "holds", failure)


def anomalies_of(summaries: Iterable[AnomalySummary], trace: Sequence[Traced]) -> tuple[Anomaly, ...]:
    """Convert summaries to the anomalies of a result, and look up the events that their facts refer to."""

    def proven(fact: Fact) -> ProvenFact:
        events = tuple(traced.to_json() for traced in fact.when.find(trace))
        return ProvenFact(type(fact).__name__, fact.text, round(fact.when.at_s, 6), events, fact.sentence)

    return tuple(
        Anomaly(
            name=summary.anomaly,
            count=summary.count,
            permitted=summary.permitted,
            sentence=summary.sentence,
            reason=summary.reason,
            source=summary.source,
            first=summary.first,
            event=summary.event,
            cause=summary.cause,
            proof=tuple(map(proven, summary.proof)),
            partition=summary.first_finding.key,
            offset=summary.first_finding.offset,
            value=str(summary.first_finding.value),
            group=summary.first_finding.consumer_group,
        )
        for summary in summaries
    )


def story_of(invariants: InvariantSet, start_us: int) -> RecordStory | None:
    """Return the history of the first record that was lost, else duplicated, else reordered. Bugs come first."""
    candidates = [summary for summary in invariants.summaries if summary.anomaly in _WITH_STORY]
    if not candidates:
        return None
    finding = min(candidates, key=lambda summary: (summary.permitted, _WITH_STORY.index(summary.anomaly))).first_finding
    offsets = [offset for offset in (finding.offset, finding.again_at) if offset >= 0]
    batch = finding.batch
    observed = None
    if batch is not None and not batch.is_discarded:
        observed = ObservedAppend(batch.event.client, batch.leader.appended_us(finding.offset))
    # The offsets that may still hold the record. After a loss or a move, the first one does not.
    stored = offsets if finding.anomaly in ("duplicate", "nonmonotonic-send") else offsets[1:]
    incarnation = None
    if finding.partition.topic in invariants.model.state.incarnations.deleted:
        incarnation = finding.incarnation if batch is None else batch.log.incarnation
    batches = {offset: invariants.ledger.writes.at(finding.partition, offset, incarnation) for offset in stored}
    epochs = {offset: batch.leader.epoch for offset, held in batches.items() for batch in held if batch.survives}
    value = str(finding.value)
    return build_story(
        invariants.trace,
        finding.partition,
        offsets,
        value,
        start_us,
        observed=observed,
        epochs=epochs,
        incarnation=incarnation,
    )
