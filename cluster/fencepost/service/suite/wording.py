"""Put a contract, a schedule's outcome and a timeline into words, for the terminal and the pages."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from fencepost.scenario.language.programs.contract import Contract
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.result import InputTimeline, ServiceResult, counted

_SHORT_LINES, _SHORT_LOG_LINES = 10, 3


def contract_sentence(verify: Verify, contract: Contract) -> str:
    """Return what a contract requires, starting in lower case."""
    guarantee = verify.guarantee.replace("-", " ") + (", in order per key" if verify.ordered else "")
    normal = [name for name in verify.destinations if name not in contract.dead_letter]
    if not verify.has_input:
        return f"each record that the service writes to {' or '.join(normal)} is stored {guarantee}."
    subject = f"each record in {' and '.join(verify.input_topics)}" if verify.input else "each acknowledged input"
    if contract.ignore or contract.first_per or contract.has_lists:
        subject += " that should have output"
    places = [_places({name: max(counts)}) for name, counts in contract.expect.items() if any(counts)]
    places += [f"exactly one of {_listed(list(map(_places, contract.one_of)))}"] if contract.one_of else []
    is_by_value = not contract.counts_outputs and (contract.checks_state or "final-values" in contract.like_baseline)
    clauses = [] if is_by_value else [f"{subject} reaches {_listed(places or [' or '.join(normal)])}, {guarantee}"]
    clauses += [f"nothing reaches {name}" for name, counts in contract.expect.items() if not any(counts)]
    clauses += [f"each key in {clause.in_ or normal[0]} ends as its last input left it" for clause in contract.latest]
    clauses += [
        f"{clause.output} in {clause.in_ or normal[0]} ends at the total of its inputs" for clause in contract.totals
    ]
    clauses += [
        f"outputs{f' in {clause.in_}' if clause.in_ else ''} have their required fields" for clause in contract.require
    ]
    clauses += ["values are as in the baseline"] if contract.like_baseline else []
    clauses += ["the check command passes"] if contract.check else []
    exception = f" An input may go to {' or '.join(contract.dead_letter)} instead." if contract.dead_letter else ""
    if verify.guarantee == "at-most-once" and (contract.latest or contract.totals or contract.like_baseline):
        exception += " Values may lack the inputs that are lost."
    return f"{'; '.join(clauses)}.{exception}"


def hidden_errors(verify: Verify, contract: Contract) -> Iterator[str]:
    """Yield the losses and duplicates that no schedule would notice under a contract. They follow `Not checked:`."""
    is_counted = contract.counts_outputs  # that shows the loss of any input, whatever the final values are
    if contract.latest and not is_counted:
        yield "a lost update that a later input overwrites. With {entity} in the key, each key gets only three inputs."
    if contract.totals and not is_counted:
        yield "lost amounts that cancel out in a total, such as a credit and an equal debit."
    counts = [*(contract.pattern or ()), *(count for counts in contract.expect.values() for count in counts)]
    counts += [count for alternative in contract.one_of for count in alternative.values()]
    if max(counts, default=1) > 1:
        yield "a repeat in place of another output of the same input, if a field such as a timestamp changes."
    if verify.has_input and verify.guarantee != "at-least-once":
        yield "a duplicate that a timer sends after every input has its output."


def harm_sentence(result: ServiceResult) -> str:
    """Return the heading of a schedule's page."""
    problems = [finding for finding in result.findings if finding.severity != "allowed"]
    lost = sum(finding.count for finding in problems if finding.kind == "lost")
    if lost and result.inputs:
        others = "".join(f"; {finding.summary}" for finding in problems if finding.kind != "lost")
        verb = "lacks its" if lost == 1 else "lack their"
        return f"{lost:,} of {counted(result.inputs, 'input')} {verb} output{others}."
    summary = result.summary.partition("\n")[0].rstrip(".")
    return f"The contract held: {summary}." if result.status == "pass" else f"{summary[:1].upper()}{summary[1:]}."


def locations_sentence(locations: Mapping[str, str]) -> str:
    """Return where the IDs were read in each destination, or an empty string if no output has one."""
    places = [f"{location} in {destination}" for destination, location in sorted(locations.items())]
    return f"IDs were read from {_listed(places)}." if places else ""


def short_timeline(timeline: InputTimeline) -> list[str]:
    """Return the lines of a timeline for a terminal. A long one keeps its ends, its proof and its last log lines."""
    lines, everything = timeline.lines, range(len(timeline.lines))
    logged = [at for at in everything if lines[at].seen_by == "your log"][-_SHORT_LOG_LINES:]
    others = everything if timeline.proof else reversed(everything)  # without a cause, the last events say the most
    kept = sorted(list(dict.fromkeys([0, everything[-1], *timeline.proof, *logged, *others]))[:_SHORT_LINES])
    share = f" ({len(kept)} of {len(lines)} events)" if len(kept) < len(lines) else ""
    rows = (f"{lines[at].at_s:7.2f} s  {'Log: ' * (lines[at].seen_by == 'your log')}{lines[at].text}" for at in kept)
    return [f"History of ID {timeline.id}{share}:", *rows]


def _places(counts: Mapping[str, int]) -> str:
    return " with ".join(name if count == 1 else f"{name} ({count} outputs)" for name, count in counts.items())


def _listed(names: Sequence[str]) -> str:
    return " and ".join(filter(None, [", ".join(names[:-1]), names[-1]]))
