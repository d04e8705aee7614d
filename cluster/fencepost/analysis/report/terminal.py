"""Formats a result for a terminal: the harm, the lanes, the account, and the command that replays the run.

The text is plain, so that a name such as `[acks-1]` is never markup and a pipe gets what a screen gets.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.account.link import Account
from fencepost.analysis.outages.outage import CLIENT_KINDS
from fencepost.analysis.outages.queries.obstacles import rejection_text
from fencepost.analysis.outcomes.counts import ShareGroupRecords
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report import harm
from fencepost.analysis.report.account_text import account_lines
from fencepost.analysis.report.fault_duration import is_among
from fencepost.analysis.report.figures.definitions import DEFINITIONS
from fencepost.analysis.report.lanes import lane_lines
from fencepost.analysis.report.layout import WIDTH, CommandLine, shortened, wrapped
from fencepost.analysis.report.leading_check import failure_sentence, leading_check
from fencepost.analysis.report.narration import timed_lines
from fencepost.analysis.report.result import Anomaly, CheckResult, ProvenFact, RunResult
from fencepost.analysis.report.run_command import RunCommand
from fencepost.analysis.report.unacknowledged import UnacknowledgedRecords
from fencepost.analysis.verdicts import BY_NAME, FAIL, PASS, VerdictWords, worst
from fencepost.analysis.wording import count, listed

AS_WRITTEN = "as written"
"""The name of the run without a variant."""

_OWN_TOPICS_ONLY = " for the scenario's own topics, not for your services"
_LINES_MAX = 28
"""With the path of the report and the closing line, an ordinary result has at most 30 lines."""

_UNEXPECTED = {"violated": "failed", "holds": "held, but should have failed", "unknown": "could not be decided"}
_MARKS = {"holds": "✔", "violated": "✖", "unknown": "?"}
_VIOLATIONS_SHOWN_MAX = 3
_MISSING = (*harm.LOSSES, "lost-write", "removed", "group-skip", "share-skip", "share-archived")


class CheckText(NamedTuple):
    """A check with its mark and kind, its outcome unless it simply holds, and its violations and evidence."""

    statement: str
    outcome: str
    details: Sequence[str]


def terminal_text(result: RunResult, *, verbose: bool = False) -> str:
    """Return the report of one run, without a final newline and without `closing_line`."""
    return "\n".join(terminal_lines(result, verbose=verbose))


def terminal_lines(result: RunResult, *, verbose: bool = False) -> list[str]:
    """Return the lines of `terminal_text`.

    A long result leaves to `--verbose` the lanes that are quiet or repeat others, the minor parts of the wait, and the
    failures that the account tells.
    """
    lines = _lines(result, verbose=verbose)
    if len(lines) > _LINES_MAX and result.replay and not verbose:
        lines = _lines(result, is_brief=True)
    return lines


def _has_verbose(result: RunResult) -> bool:
    """A test has no `--verbose`, so its message keeps the whole account."""
    return result.replay.startswith("fencepost ")


def _lines(result: RunResult, *, verbose: bool = False, is_brief: bool = False) -> list[str]:
    """Return the sections of a result, with a blank line between them."""
    sections = (
        list(_head_lines(result, verbose)),
        lane_lines(result, verbose=verbose, is_brief=is_brief),
        list(_body_lines(result, verbose=verbose, is_brief=is_brief and _has_verbose(result))),
        [*_check_lines(result, verbose), *_note_lines(result)],
    )
    return [line for section in sections if section for line in ("", *section)][1:]


def _head_lines(result: RunResult, verbose: bool) -> Iterator[str]:
    yield from wrapped(heading(result), 0)
    yield from wrapped(summary(result), 2, 2)
    yield from _change_lines(result, verbose)
    if result.kafka_versions:
        yield from wrapped(f"Kafka release: {', '.join(result.kafka_versions)}")
    if result.step_times:
        yield from wrapped(f"step-jitter: {result.step_times_text}")
    yield from wrapped(counts_line(result))
    for index, sentence in enumerate(steady_state_sentences(result)):
        yield from wrapped(sentence, 4) if index else wrapped(sentence)


def _body_lines(result: RunResult, *, verbose: bool, is_brief: bool) -> Iterator[str]:
    accounts = [account for account in result.accounts if account.harm] if verbose else result.accounts[:1]
    printed = [line for account in accounts for line in account_lines(account, verbose=verbose, is_brief=is_brief)]
    yield from printed
    if verbose:
        yield from (*wrapped("All events"), *timed_lines(result.moments)) if result.moments else ()
        yield from _outage_lines(result)
    yield from _anomaly_lines(result, accounts, verbose)
    if is_brief:
        untold = {records.client for records in result.given_up if not _is_told(records, accounts)}
        result = replace(result, given_up=tuple(records for records in result.given_up if records.client in untold))
        rejections = _named_rejections(accounts, "\n".join(printed))
        explained = {sentence for subject, sentence in result.obstacle_subjects if subject in rejections}
        result = replace(result, obstacles=tuple(one for one in result.obstacles if one not in explained))
    for sentence in (*record_sentences(result, verbose=verbose, is_brief=is_brief), *result.obstacles):
        yield from wrapped(sentence)


def _is_told(records: UnacknowledgedRecords, accounts: Sequence[Account]) -> bool:
    """Whether an account ends with the error of some sends. If it is their only one, the summary has their number."""
    endings = (link for account in accounts for link in account.links if link.kind == "gave-up")
    return any(link.subject == records.client and link.events[0]["error"] == records.error for link in endings)


def _named_rejections(accounts: Sequence[Account], text: str) -> tuple[str, ...]:
    """Return the rejections whose error the accounts' text names. It omits those of the minor parts."""
    events = (event for account in accounts for link in account.links for event in link.events)
    failures = (event for event in events if event["kind"] == "RequestFailed")
    return tuple(rejection_text(one["client"], one["api"], one["error"]) for one in failures if one["error"] in text)


def _change_lines(result: RunResult, verbose: bool) -> list[str]:
    """Return the variant's changes, on one line unless `verbose`."""
    changes = " · ".join(result.changes)
    if not changes or verbose:
        return wrapped(changes and f"with {changes}")
    line = f"  with {changes}"
    total = f" ({len(result.changes)} changes)" if len(line) > WIDTH and len(result.changes) > 1 else ""
    return [shortened(line, WIDTH - len(total)) + total]


def steady_state_sentences(result: RunResult) -> list[str]:
    """Return the totals of the window, if the scenario asked for them."""
    steady = result.steady_state
    if steady is None or not steady.values:
        return []
    text = {figure.kind: figure.text(value) for figure, value in steady.values.items() if not figure.subject}
    rates = [kind for kind in ("records_per_second", "bytes_per_second", "records_per_batch") if kind in text]
    throughput = " · ".join(f"{text[kind]} {DEFINITIONS[kind].unit}" for kind in rates)
    lines = [f"{steady.window_text}: {throughput}"]
    for kind, end in (("steady", "acknowledgement"), ("end_to_end", "consumer")):
        if f"{kind}_p50" in text:
            lines.append(f"from send to {end}: median {text[f'{kind}_p50']} · p99 {text[f'{kind}_p99']}")
    return lines


def _note_lines(result: RunResult) -> Iterator[str]:
    for note in result.remarks_beside_checks:
        yield from wrapped(f"○ {note}")
    if command := trace_command(result):
        yield CommandLine("trace", command)
    if command := why_command(result):
        yield CommandLine("why", command)
    if result.replay:
        yield CommandLine("replay", result.replay)


def trace_command(result: RunResult) -> str:
    """Return the command that shows the messages of a simulated run's lost record, or an empty string."""
    story, run = result.history, _harmful_simulation(result)
    if run is None or not result.lost:
        return ""
    if story is None or not story.offsets:  # with acks=0, it may never have reached a log
        return run.line("trace")
    return run.line("trace", "--record", f"{story.partition}@{story.offsets[0]}")


def why_command(result: RunResult) -> str:
    """Return the command that tests the cause of a simulated run's harm, or an empty string."""
    run = _harmful_simulation(result)
    return "" if run is None else run.line("run", "--why")


def _harmful_simulation(result: RunResult) -> RunCommand | None:
    """Return the command of a run that did harm, if the simulator can repeat it exactly."""
    return RunCommand.parse(result.replay) if result.target == "sim" and harm.has_harm(result) else None


def _anomaly_lines(result: RunResult, accounts: Sequence[Account], verbose: bool) -> Iterator[str]:
    """Losses come first. The summary has their number, so if they all have one reason, give only that."""
    anomalies = list(result.anomalies) if verbose else harm.shown_anomalies(result.anomalies)
    anomalies.sort(key=lambda anomaly: anomaly.name not in _MISSING)
    losses = [anomaly for anomaly in anomalies if anomaly.name in harm.LOSSES and anomaly.permitted]
    has_one_reason = len({loss.reason for loss in losses}) == 1 and sum(loss.count for loss in losses) == result.lost
    if has_one_reason and not verbose:
        merged = replace(losses[0], sentence=f"Records lost: permitted, {losses[0].reason}")
        others = [anomaly for anomaly in anomalies if anomaly not in losses]
        anomalies = [merged, *others]
    for anomaly in anomalies:
        yield from wrapped(anomaly.sentence)
        if anomaly.event and not is_proven_by(accounts, anomaly):
            yield from wrapped(f"{anomaly.label}: {anomaly.event}", 4, 6)


def is_proven_by(accounts: Sequence[Account], anomaly: Anomaly) -> bool:
    """Whether some accounts state each fact of an anomaly's cause. A history has its own words for an election."""
    links = [link for account in accounts for link in account.links]

    def is_stated(fact: ProvenFact) -> bool:
        return any(link.events == fact.events and link.kind in (fact.kind, "elected") for link in links)

    return bool(anomaly.proof) and all(map(is_stated, anomaly.proof))


def _outage_lines(result: RunResult) -> Iterator[str]:
    """Describe every outage and peak."""
    for outage in result.outages:
        yield from wrapped(f"{outage.subject} {outage.harm}, from {outage.start_s:.1f}s {outage.until}")
        is_of_client = outage.kind in CLIENT_KINDS  # its account has the steps and the parts of its wait
        yield from timed_lines(event for event in outage.events if event.kind == "client" or not is_of_client)
    for client in result.clients:
        yield from wrapped(client.sentence)


def record_sentences(result: RunResult, *, verbose: bool = False, is_brief: bool = False) -> Iterator[str]:
    """Give the outcomes that the summary and the counts do not imply."""
    for topic in result.records:
        is_one_of_several = len(result.records) > 1 and bool(topic.lost or topic.duplicates)
        if verbose or is_one_of_several or topic.blocked or topic.aborted or topic.removed or topic.unknown:
            yield str(topic)
    for group in result.groups:
        has_told_repeats = is_brief and [anomaly.name for anomaly in result.anomalies] == ["group-repeat"]
        implied_count = group.processed + (group.repeated if has_told_repeats else 0)
        if verbose or isinstance(group, ShareGroupRecords) or implied_count != group.total or group.aborted:
            yield str(group)
    for records in result.given_up:
        yield records.sentence
    if verbose and result.leaderless_s:
        yield f"no leader for {result.leaderless_text}s"


def closing_line(results: Sequence[RunResult]) -> str:
    """Return the last line of a command that showed one or more runs."""
    verdicts = [BY_NAME[result.verdict] for result in results]
    if len(results) == 1:
        return verdicts[0].closing_line(reason_of_run(results[0]))
    with_loss = sum(bool(unchecked_loss(result)) for result in results)
    return worst(verdicts).closing_line(reason_of_runs(verdicts, with_loss))


def reason_of_run(result: RunResult) -> str:
    """Return what follows the verdict of one run."""
    is_pass = result.verdict == PASS.run
    notes = [unchecked_loss(result), "None of them limits outages." if is_pass and has_unlimited_outage(result) else ""]
    scope = _OWN_TOPICS_ONLY if is_pass and result.checked_topics else ""
    return f"{checks_text(result)}{scope}. {next(filter(None, notes), '')}".rstrip()


def reason_of_runs(verdicts: Sequence[VerdictWords], with_loss: int) -> str:
    """Return what follows the verdict of several runs, of which `with_loss` have an `unchecked_loss`."""
    verdict = worst(verdicts)
    outcome = {PASS: "went as expected", FAIL: "did not go as expected"}.get(verdict, "could not be decided")
    note = f" {with_loss} of them lost or skipped records." if with_loss and verdict is PASS else ""
    return f"{verdicts.count(verdict)} of {count(len(verdicts), 'run')} {outcome}.{note}"


def unchecked_loss(result: RunResult) -> str:
    """Return the sentence that must accompany the PASS of a run that lost records, unless a check failed on purpose."""
    is_plain_pass = result.verdict == PASS.run and not fails_on_purpose(result)
    return harm.harms(result)[0] if is_plain_pass and harm.has_loss(result) else ""


def has_unlimited_outage(result: RunResult) -> bool:
    """Whether a run had an outage, and no check that one could violate."""
    return bool(result.outages) and not any(check.may_limit_outage for check in result.checks)


def fails_on_purpose(result: RunResult) -> bool:
    """Whether a check was violated, as its scenario expects."""
    return any(check.is_failure and check.expected == "violated" for check in result.checks)


def verdict_label(result: RunResult, *, as_word: bool = False) -> str:
    """Return a run's verdict for a table. A pass says so if it lost records, or had another fault than stated.

    `as_word` names the verdict as a closing line does, such as `PASS` for `passed`.
    """
    verdict = BY_NAME[result.verdict]
    name = verdict.word if as_word else verdict.label
    if verdict is not PASS:
        return name
    if fails_on_purpose(result):
        return "failed as expected"
    durations = [duration for duration in result.fault_durations if not duration.is_tried]
    remarks = ["loss permitted"] if harm.has_loss(result) else []
    remarks += dict.fromkeys(
        "fault cut short" if duration.is_cut_short else "fault prolonged" for duration in durations
    )
    changed = [change.partition("=")[0] for change in result.changes]
    label = "not tried" if any(is_among(duration.path, changed) for duration in durations) else name
    return f"{label} ({', '.join(remarks)})" if remarks else label


def checks_text(result: RunResult) -> str:
    """Return the reason for a run's verdict, such as `4 checks hold`."""
    unexpected = [check for check in result.checks if not check.is_as_expected]
    for outcome, predicate in _UNEXPECTED.items():
        if names := [check.id for check in unexpected if check.outcome == outcome]:
            return f"{noun_for(len(names), 'check')} {listed(names)} {predicate}"
    held = sum(check.outcome == "holds" for check in result.checks)
    failed = [check.id for check in result.checks if check.is_failure and check.expected == "violated"]
    holding = f"{count(held, 'check')} {'holds' if held == 1 else 'hold'}"
    return f"{noun_for(len(failed), 'check')} {listed(failed)} failed as expected, and {holding}" if failed else holding


def summary(result: RunResult) -> str:
    """Return the outcome of a run. Without any harm, it begins with the checks that need attention."""
    if result.verdict == "different" and not result.replay:  # a test has no closing line
        separator = ":" if harm.harms(result) else "."
        return f"{_capitalized(checks_text(result))[:-1]}{separator} {' '.join(harm.summary(result))}"
    return " ".join(headline(result))


def headline(result: RunResult) -> list[str]:
    """Return the sentences of `summary`."""
    if result.verdict == "inconclusive":
        return [*harm.harms(result), _capitalized(checks_text(result))]
    if check := leading_check(result):
        return [failure_sentence(check), *harm.summary(result)]
    if harm.harms(result) or (result.verdict == "as-expected" and not fails_on_purpose(result)):
        return harm.summary(result)
    return [_capitalized(checks_text(result)), *harm.summary(result)]


def _capitalized(text: str) -> str:
    return f"{text[0].upper()}{text[1:]}."


def heading(result: RunResult) -> str:
    """Return the first line, which names the run."""
    name = result.scenario if result.variant is None else f"{result.scenario} [{result.variant}]"
    has_seed = bool(result.replay) or result.target == "sim"  # a running cluster has none
    length = f"{result.target} {result.virtual_s:.1f}s"
    line = f"{name}  seed {result.seed}  {length} in {result.wall_s:.1f}s" if has_seed else f"{name}  {length}"
    unseen = sum(check.unseen for check in result.checks)
    return f"{line}  ({unseen} of {len(result.checks)} checks not observable)" if unseen else line


def counts_line(result: RunResult) -> str:
    """Return the line of counts, which scripts read."""
    lost = f"{result.lost} · duplicates {result.duplicates}" if result.is_read_back else "? (not read)"
    return f"acked {result.acked} · failed {result.failed} · unknown {result.unknown} · lost acked {lost}"


def _check_lines(result: RunResult, verbose: bool) -> Iterator[str]:
    for check in result.checks:
        is_the_loss = check.statement == "no-lost-acks" and check.violation_count == result.lost > 0
        is_in_history = is_the_loss and result.history and result.replay  # a test's message has no --verbose
        if is_in_history and not verbose:
            yield from _lines_of_check(replace(check, detail="", violations=(), evidence_count=0), verbose)
        elif verbose or check.is_notable:
            yield from _lines_of_check(check, verbose)


def _lines_of_check(check: CheckResult, verbose: bool) -> Iterator[str]:
    line, outcome, details = check_text(check, verbose=verbose)
    is_failed_condition = check.outcome == "violated" and check.expected == "holds" and not check.violations
    if is_failed_condition and details:  # the mark already says that it failed
        outcome, details = f"→ {details[0]}", details[1:]
    together = wrapped(f"{line}  {outcome}")
    yield from together if len(together) == 1 else (*wrapped(line), *wrapped(outcome, 4, 6))
    for detail in details:
        yield from wrapped(detail, 4, 6)


def check_text(check: CheckResult, *, verbose: bool = False) -> CheckText:
    """Return the words for a check."""
    mark, outcome = _MARKS[check.outcome], ""
    if check.expected == "any":
        mark, outcome = "·", f"→ {check.outcome}; any verdict is accepted"
    elif not check.is_as_expected:
        outcome = f"→ {check.outcome}, expected {check.expected}"
    elif check.outcome == "violated" and not check.is_failure:
        mark, outcome = "·", "→ no longer true, as expected"
    elif check.outcome != "holds":
        outcome = "→ unknown" if check.unseen else f"→ {check.outcome}, as expected"
    line = f"{mark} {check.id}" if check.id == check.statement else f"{mark} {check.id}: {check.kind} {check.statement}"
    line += f" for {check.scope}" if check.scope else ""
    first = check.violations[: None if verbose else 1 if check.is_as_expected else _VIOLATIONS_SHOWN_MAX]
    total = [f"{check.violation_count:,} in all"] if check.violation_count > len(first) > 0 else []
    evidence = "; ".join([*total, *([check.evidence] if check.evidence_count else [])])
    details = [*(first or [check.detail]), evidence]
    return CheckText(line, outcome, list(filter(None, details)))
