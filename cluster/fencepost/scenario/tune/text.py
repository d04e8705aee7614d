"""The answer of `fencepost tune` for a terminal and for `--summary`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.report.markdown import Failure, MarkdownSummary, SummaryRow, SummaryTable
from fencepost.analysis.report.result import Margin
from fencepost.analysis.wording import count, first_few, listed
from fencepost.base.columns import aligned
from fencepost.scenario.language.keys.failures import NO_FAILURE
from fencepost.scenario.language.planning.broker_session import (
    BROKER_SESSION,
)
from fencepost.scenario.language.planning.step_jitter import Anchor
from fencepost.scenario.tune.finding import DroppedCandidate
from fencepost.scenario.tune.result import ConflictSide, Measured, TunedCheck, TunedSetting, TuneResult
from fencepost.scenario.tune.settings import key_of
from fencepost.scenario.tune.side_effects import SideEffect

_SETTING_HEADINGS = ("setting", "was", "set", "works", "too low breaks", "too high breaks")
_EDIT_HEADINGS = ("file", "section", "write", "note")
_CHECK_HEADINGS = ("variant", "check", "limit", "was", "now")
_SIDE_EFFECT_HEADINGS = ("made worse", "was", "now", "most in")
_LISTED_VARIANTS_MAX = 4
_ANCHORS = {
    "window": "a check's scope has fixed times",
    "client": "a client has starts or count",
    "set-up": "a step at 0s has a duration or a successor",
}
_SHORTAGES = {
    "instances": "A reader gets more than it can process. Only more instances or less work per record can help.",
    "partitions": (
        "One partition gets more records than an instance can process. "
        "Only more partitions and instances, an even spread or less work per record can help."
    ),
}


def headline(result: TuneResult) -> str:
    """Return the answer in a few sentences, with the risk of a shorter broker session."""
    sentences = [_answer(result)]
    if result.needing_instances:
        sentences.append(f"Whatever else was tried, {listed(result.needing_instances)} held only with more instances.")
    if result.shortage is not None:
        sentences.append(_SHORTAGES[result.shortage])
    if result.session_risk:
        sentences.append(f"A shorter broker session has a risk: {result.session_risk}.")
    if (alternative := result.risky_alternative) is not None:
        helps = f"A shorter {BROKER_SESSION} would help {listed(alternative.checks)}"
        sentences.append(f"{helps}, but then {alternative.risk}.")
    return " ".join(sentences)


def _answer(result: TuneResult) -> str:
    settings = listed(result.settings) if result.settings else ""
    if result.answer == "confirmed":
        holds = f"holds{_where(result)}{_seeds(result)}."
        return f"Set {settings}. Then every check {holds}" if settings else f"Every check already {holds}"
    if result.answer == "unconfirmed":
        return f"The search did not finish. {_best_so_far(result)}"
    if result.conflict is not None:
        one, other = result.conflict.sides
        first = f"{_label(one)} needs {result.conflict.setting} to be {_needed(one)}"
        return f"No configuration was found. {first}, and {_label(other)} needs {_needed(other)}."
    checks = listed([_label(check) for check in result.unmoved])
    if result.risky_alternative is not None:
        return f"No configuration was found. No safe setting that was tried makes {checks} hold."
    if not result.tried:
        return f"No configuration was found. No known setting moves {checks}."
    return f"No configuration was found. No setting that was tried makes {checks} hold."


def reason(result: TuneResult) -> str:
    """Return the sentence that follows the verdict."""
    if result.answer == "confirmed":
        checks = count(result.stated_checks, "check") if result.stated_checks else "the built-in checks"
        return f"{'one configuration' if result.settings else 'the scenario already'} meets {checks}."
    if result.conflict is not None:
        return f"{' and '.join(side.id for side in result.conflict.sides)} conflict."
    if result.answer == "unconfirmed":
        return "no configuration was confirmed."
    return f"no setting was found for {listed(list(dict.fromkeys(check.id for check in result.unmoved)))}."


def notes(result: TuneResult, *, is_running: bool = False) -> Iterator[str]:
    """Yield the paragraphs that follow the tables."""
    if origins := " ".join(_baseline_origins(result)):
        yield origins
    if result.conflict is not None:
        yield " ".join(_nearest_limits(result.conflict.sides))
    if result.answer in ("conflict", "unmoved") and result.settings:
        yield f"These figures assume {listed(result.settings)}."
    for check in result.unmoved:
        if check.after is not None and check.after.margin is None and check.after.detail:
            yield f"{_label(check)}: {check.after.detail.removesuffix('.')}."
    if result.unmoved_seed is not None:
        yield f"{_label(result.unmoved[0])} fails on seed {result.unmoved_seed}."
    if result.unmoved and result.tried:
        yield f"Tried: {', '.join(result.tried)}. To try others, use --vary."
    if (alternative := result.risky_alternative) is not None:
        yield (
            f"With {listed(alternative.settings)}, {listed(alternative.checks)} held in the runs that had failed. "
            f"That is unconfirmed. To accept the risk, name {BROKER_SESSION} in --vary, "
            "and add controller-silent to failures."
        )
    if result.companions:
        yield " ".join(f"{each.setting} needs {listed(each.needs)}." for each in result.companions)
    if result.crashes:
        yield f"Some runs crashed, and counted as failures: {'; '.join(first_few(result.crashes, 2))}"
    costs = _costs(result)
    if result.lacks_windows and not is_running:
        yield "The search was interrupted before it had measured the windows."
    if costs and result.answer == "confirmed":
        is_complete = not result.lacks_windows and result.partial_baseline_seed is None
        evidence = " that no variant showed" if is_complete and not result.side_effects else ""
        yield f"{'Trade-offs' if costs[1:] else 'A trade-off'}{evidence}: {'; '.join(costs)}."
    yield from (f"With these settings, {consequence}." for consequence in result.weakened)
    for ids in dict.fromkeys(dropped.ids for dropped in result.dropped_checks):
        variants = [str(dropped.variant) for dropped in result.dropped_checks if dropped.ids == ids]
        yield f"The patch of {listed(variants)} drops the scenario's {'checks' if ids[1:] else 'check'} {listed(ids)}."
    if result.under:
        yield " ".join(f"Check {name} applies only under {listed(kinds)}." for name, kinds in result.under.items())
    if result.brief_failures:
        yield (
            f"Confirmed on {result.brief_seeds} seeds, because their waits stay below half of their limits: "
            f"{', '.join(result.brief_failures)}."
        )
    if result.answer == "confirmed":
        yield from _unvaried(result.anchors)
    if result.cures_stated_failure and result.answer == "confirmed":
        yield "The scenario expects checks to be violated. To run it with these settings, also set what-if=true."
    if any(change.low for change in result.changes):
        yield _window_basis(result)
    elif result.is_screened and result.answer != "confirmed":
        yield "The settings were tried at a lower load."


def _costs(result: TuneResult) -> list[str]:
    """Return the trade-offs of the changes, without the risk that the headline states."""
    in_headline = [BROKER_SESSION] if result.session_risk else []
    others = (change for change in result.changes if key_of(change.name) not in in_headline)
    return [f"{change.trade_off} ({change.name})" for change in others if change.trade_off]


def _baseline_origins(result: TuneResult) -> Iterator[str]:
    """Yield where the figures without changes come from, if `fencepost run` may show others."""
    if result.failures and (seed := result.partial_baseline_seed) is not None:
        yield f"Without changes, some cases ran only on seed {seed}, so a plain run may show higher figures."
    if not result.settings:
        return
    shown = map(_worst_before, _alike_checks(result).values()) if _has_many_variants(result) else result.checks
    for check in shown:
        if check.before is not None and not check.before.is_in_plain_run and not check.before.passes:
            yield f"Without changes, {_label(check)} fails on seed {check.before.seed}, outside a plain run."


def _window_basis(result: TuneResult) -> str:
    runs = "a plain run"
    if result.failures or result.variants:
        variants = "every case of the failures" if result.failures else "every variant"
        runs = f"{variants} on {count(result.plain_seeds, 'seed')}"
    others = ", with the other settings as above" if len(result.changes) > 1 else ""
    basis = f"Both edges of a window pass {runs}{others}. Values between them were only sampled."
    if any(map(_has_unmeasured_side, result.changes)):
        return f"{basis} Beyond an edge that names no check, values may work too."
    return basis


def _has_unmeasured_side(change: TunedSetting) -> bool:
    sides = (change.low, change.too_low_breaks), (change.high, change.too_high_breaks)
    return any(edge == change.value and not broken for edge, broken in sides)


def tables(result: TuneResult) -> list[SummaryTable]:
    """Return the tables of edits and settings, if there is a recommendation, and those of checks and side effects."""
    changes = result.changes if result.answer == "confirmed" else ()
    settings = SummaryTable(_SETTING_HEADINGS, [SummaryRow(_setting_cells(change)) for change in changes])
    checks = _worst_checks(result) if _has_many_variants(result) else _all_checks(result)
    side_effects = SummaryTable(
        _SIDE_EFFECT_HEADINGS, [SummaryRow(_side_effect_cells(each)) for each in result.side_effects]
    )
    return [table for table in (_edits(result), settings, checks, side_effects) if table.rows]


def _has_many_variants(result: TuneResult) -> bool:
    return bool(result.failures) or result.variants > _LISTED_VARIANTS_MAX


def _edits(result: TuneResult) -> SummaryTable:
    columns = len(_EDIT_HEADINGS) - (not any(edit.remark for edit in result.edits))
    cells = ((edit.file, edit.section or "top level", edit.line, edit.remark) for edit in result.edits)
    return SummaryTable(_EDIT_HEADINGS[:columns], [SummaryRow(each[:columns]) for each in cells], label_count=columns)


def _all_checks(result: TuneResult) -> SummaryTable:
    columns = len(_CHECK_HEADINGS) - (not result.settings)
    rows = [
        SummaryRow(_check_cells(check)[:columns], needs_attention=check.after is not None and not check.after.passes)
        for check in result.checks
    ]
    headings = _CHECK_HEADINGS if result.settings else (*_CHECK_HEADINGS[:3], "worst")
    return SummaryTable(headings, rows, label_count=2)


def _alike_checks(result: TuneResult) -> dict[tuple[str, str], list[TunedCheck]]:
    """Group the variants' checks by their ID and their limit."""
    limits = {check.id: limit for check in result.checks if (limit := _limit_of(check))}  # a run may lack the figure
    alike: dict[tuple[str, str], list[TunedCheck]] = {}
    for check in result.checks:
        alike.setdefault((check.id, _limit_of(check) or limits.get(check.id, "")), []).append(check)
    return alike


def _worst_before(checks: Sequence[TunedCheck]) -> TunedCheck:
    """Return the one that was worst. Among those with the same outcome, the results of a plain run come first."""

    def precedence(check: TunedCheck) -> tuple[object, ...]:
        if check.before is None:
            return ()
        *outcome, excess = check.before.severity
        return *outcome, check.before.is_in_plain_run, excess

    return max(checks, key=precedence)


def _worst_checks(result: TuneResult) -> SummaryTable:
    """Return one row for each check and limit, with the variant that is now the worst."""
    rows = []
    for (name, limit), checks in _alike_checks(result).items():
        worst = max(checks, key=lambda check: check.after.severity if check.after else ())
        severities = {check.after.severity for check in checks if check.after}
        all_are_equal = len(checks) > 1 and len(severities) <= 1
        was = [_cell(_worst_before(checks).before)] if result.settings else []
        cells = name, limit, *was, _cell(worst.after), "" if all_are_equal else worst.variant or "as written"
        rows.append(SummaryRow(cells, needs_attention=worst.after is not None and not worst.after.passes))
    headings = ("was", "now") if result.settings else ("worst",)
    return SummaryTable(("check", "limit", *headings, "worst variant"), rows)


def progress_line(stage: str, settings: Sequence[str]) -> str:
    """Return what a search does now, with its best settings so far."""
    return f"{stage} (best so far: {' '.join(settings)})" if settings else stage


def why_dropped(candidate: DroppedCandidate) -> str:
    """Return why a search started again."""
    return f"Dropped {listed(candidate.settings)}, because {_failure_of(candidate)}."


def _failure_of(candidate: DroppedCandidate) -> str:
    place = f" in {candidate.variant}," if candidate.variant else ""
    return f"{listed(candidate.checks)} did not hold{place} on seed {candidate.seed}"


def _best_so_far(result: TuneResult) -> str:
    if not result.settings:
        return "No setting has helped so far."
    best = f"The best so far is {listed(result.settings)}"
    for candidate in result.dropped_candidates:
        if candidate.settings == result.settings:
            return f"{best}, but {_failure_of(candidate)}."
    return f"{best}, which is unconfirmed."


def early_warning(result: TuneResult) -> list[str]:
    """Return the checks that no single setting moves, with the account of the first, while the search goes on."""
    checks = listed([_label(check) for check in result.unmoved])
    warning = f"No single safe setting moves {checks} on seed {result.unmoved_seed}, so pairs come next."
    return [*wrapped(warning, 0, 2), *result.account]


def headline_lines(result: TuneResult) -> list[str]:
    """Return the first paragraph, which a terminal gets as soon as it is known."""
    return wrapped(headline(result), 0, 0)


def detail_lines(result: TuneResult) -> Iterator[str]:
    """Yield everything after the first paragraph."""
    for table in tables(result):
        yield from (*aligned([table.headings, *(row.cells for row in table.rows)]), "")
    if result.account:
        yield from (*result.account, "")
    for note in notes(result):
        yield from wrapped(note, 0, 2)
    if result.command and result.settings:
        yield f"  {'confirm' if result.answer == 'confirmed' else 'repeat'}: {result.command}"
    yield result.verdict.closing_line(reason(result))


def summary_of(result: TuneResult, command: str) -> MarkdownSummary:
    """Return the answer for a pull request."""
    failures = [
        Failure(check.variant or "", f"{check.id} does not hold.", result.cause) for check in result.unmoved[:1]
    ]
    return MarkdownSummary(
        verdict=result.verdict,
        reason=reason(result),
        basis=f"{headline(result)} Simulated, in {count(result.runs, 'run')}.",
        command=command,
        tables=[table._replace(headings=[each.capitalize() for each in table.headings]) for table in tables(result)],
        failures=failures,
        notes=list(notes(result)),
    )


def _where(result: TuneResult) -> str:
    kinds = [kind for kind in result.failures if kind != NO_FAILURE]
    places = []
    if kinds:
        places.append(f"under all {len(kinds)} kinds of failure" if len(kinds) > 2 else f"under {listed(kinds)}")
    if NO_FAILURE in result.failures:
        places.append("without a failure")
    if result.variants:
        places.append({1: "in the variant", 2: "in both variants"}.get(result.variants, "in all variants"))
    scope = " where it applies," if result.under else ""
    return f"{scope} {' and '.join(places)}" if places else ""


def _seeds(result: TuneResult) -> str:
    if not result.brief_failures:
        return f", on {result.seeds} of {count(result.seeds, 'seed')}"
    brief = f"on {result.brief_seeds} seeds for {count(len(result.brief_failures), 'kind')} far from every limit"
    has_others = result.variants or len(result.brief_failures) < len(result.failures)
    return f": {brief}, and on {result.seeds} for the others" if has_others else f": {brief}"


def _unvaried(anchors: Sequence[Anchor]) -> Iterator[str]:
    if "timer-phases" in anchors:
        yield (
            "With timer-phases: fixed, the answer may hold only for one phase of the timers and one moment of each "
            "fault. Before you rely on it, repeat this with --set timer-phases=varied."
        )
    if causes := [_ANCHORS[anchor] for anchor in anchors if anchor in _ANCHORS]:
        yield (
            f"The faults' moments were not varied, because {listed(causes)}. "
            "The answer may not hold at other moments. To try some, set step-jitter."
        )


def _label(check: TunedCheck | ConflictSide) -> str:
    return f"{check.id} ({check.variant})" if check.variant else check.id


def _needed(side: ConflictSide) -> str:
    return side.value if side.needs == "exactly" else f"{side.needs} {side.value}"


def _nearest_limits(sides: Sequence[ConflictSide]) -> Iterator[str]:
    for side, other in zip(sides, reversed(sides), strict=True):
        if side.other is None or side.other.margin is None:
            yield f"With {side.value}, {other.id} fails."
        else:
            margin = side.other.margin
            yield f"With {side.value}, {other.id} measures {_figure(margin)} (limit {_limit(margin)})."


def _setting_cells(change: TunedSetting) -> tuple[str, ...]:
    window = change.low if change.low == change.high else f"{change.low} to {change.high}"
    breaks = ", ".join(change.too_low_breaks), ", ".join(change.too_high_breaks)
    return change.name, change.was or "default", change.value, window, *breaks


def _side_effect_cells(effect: SideEffect) -> tuple[str, ...]:
    figure = effect.figure
    return figure.title, effect.before.text(figure.text), effect.after.text(figure.text), effect.variant or "as written"


def _check_cells(check: TunedCheck) -> tuple[str, ...]:
    return check.variant or "as written", check.id, _limit_of(check), _cell(check.before), _cell(check.after)


def _limit_of(check: TunedCheck) -> str:
    margins = [each.margin for each in (check.before, check.after) if each and each.margin]
    return _limit(margins[0]) if margins else ""


def _cell(measured: Measured | None) -> str:
    if measured is None:
        return "not run"
    if measured.is_unknown:
        return "unknown"
    if measured.margin is None:
        return "holds" if measured.passes else "fails"
    return _figure(measured.margin) + ("" if measured.passes else " ✖")


def _figure(margin: Margin) -> str:
    if margin.is_endless:
        return "no end"
    amount = wait_text(margin.figure) if margin.unit else f"{round(margin.figure, 2):,g}"
    return f"over {amount}" if margin.is_lower_bound else amount


def _limit(margin: Margin) -> str:
    amount = f"{margin.limit:,g} {margin.unit}".rstrip()
    if margin.unit and margin.bound == "upper":
        return amount
    operator = {"upper": "<", "lower": ">", "exact": ""}[margin.bound] + ("" if margin.is_strict else "=")
    return f"{operator} {amount}" if margin.limit or margin.bound == "lower" else amount
