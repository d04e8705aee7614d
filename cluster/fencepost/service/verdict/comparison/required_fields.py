"""The checker for `require`: each output has some fields, and others equal those of its input.

`equal` also accepts the field of the matching record in another input topic, unless that record has outputs of its own
and neither shares the input's key nor refers to it. The default destination includes its alternatives in `one-of`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from fencepost.base.plain_text import shown
from fencepost.scenario.language.programs.contract import RESULTS, Required
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.fields import NULL_COLUMNS, field_text, field_texts, has_any_value, is_same
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.tracker import InputTracker, TrackedInput
from fencepost.service.result import Cause
from fencepost.service.verdict.diagnosis.causes import ALSO_WITHOUT_FAULTS, UNKNOWN
from fencepost.service.verdict.evidence.facts import DependencyFailed, because
from fencepost.service.verdict.evidence.timeline import FactTimeline, Timelines


def wrong_fields(verify: Verify, tracker: InputTracker) -> dict[tuple[TrackedInput, str], str]:
    """Return the first problem of each input in each destination. A correct copy does not make up for a wrong one."""
    problems: dict[tuple[TrackedInput, str], str] = {}
    for clause in verify.contract.require:
        for entry, output, problem in _problems(verify, tracker, clause):
            if problem:
                text = (
                    f"has an output in {output.topic or RESULTS} {problem}: {shown(field_text(output, 'value') or '')}"
                )
                problems.setdefault((entry, output.topic), text)
    return problems


def why_fields_are_unchecked(verify: Verify, tracker: InputTracker) -> str:
    """Return why a requirement was not checked, or an empty string."""
    for clause in verify.contract.require:
        if not any(_outputs(verify, tracker, clause)):
            return (
                f"no output in {clause.in_ or verify.destinations[0]} has an input's ID, so `require` checked nothing"
            )
    return ""


def explain_wrong_field(timelines: Timelines, timeline: FactTimeline) -> Cause:
    """Explain a wrong output by a dependency that was failing, if no output before that failure was wrong."""
    entry, verify, tracker = timeline.entry, timelines.verify, timelines.tracker
    # The run without faults had wrong values too, for no known cause.
    if "value" in verify.learned.unexplained:
        return ALSO_WITHOUT_FAULTS
    for outage in timeline.select(DependencyFailed, end_us=entry.arrival_us(timeline.topic) or 0):
        earlier_checks = [
            problem
            for clause in verify.contract.require
            for other, output, problem in _problems(verify, tracker, clause)
            if (other.arrival_us(output.topic) or 0) < outage.time_us
        ]
        were_earlier_outputs_correct = bool(earlier_checks) and not any(earlier_checks)  # "" is a correct output
        if were_earlier_outputs_correct:
            text = f"these inputs were processed while {outage.clause}. Earlier outputs have their fields."
            return because("dependency-error", text, "retry the lookup, or exit without committing.", outage)
    return UNKNOWN


def _outputs(verify: Verify, tracker: InputTracker, clause: Required) -> Iterator[tuple[TrackedInput, ServiceRecord]]:
    """Yield the outputs that a `require` clause applies to, each with its input.

    The clause applies to the destination that it names, or else to the main output. If that is one of several
    alternatives (`tracker.routes`), a clause that names none applies to them all. Outputs are exempt if their input is
    a tombstone, or a delete according to a `latest` clause.
    """
    topic = verify.topic_of(clause.in_) if clause.in_ else verify.main_output
    topics = tracker.routes if clause.in_ is None and topic in tracker.routes else [topic]
    for entry in tracker.inputs:
        if entry.record.value is None or any(
            has_any_value(entry.record, latest.delete) for latest in verify.contract.latest
        ):
            continue
        # The service is stopped in the middle of the last inputs, and may have yet to complete their rows.
        # A row has no topic, and counts only if the run waited for its input.
        final = (output for output in entry.outputs if output.topic or entry.number < tracker.required)
        yield from ((entry, output) for output in final if output.topic in topics)


def _problems(
    verify: Verify, tracker: InputTracker, clause: Required
) -> Iterator[tuple[TrackedInput, ServiceRecord, str]]:
    """Yield each input and output that a `require` clause applies to, with the output's problem or an empty string.

    An output's fields are compared with those of the inputs that it was made from. These are the inputs whose IDs it
    has, and those that the service joined to them. Inputs are sent in rounds of one for each input topic, and a join
    combines the inputs of a round.

    Not every service with two input topics joins them. If a topic's records have outputs of their own, the service may
    just merge the topics, so such a record does not count as joined. It is still `related` if it has the same key as
    the input, or one has the other's ID. An output may have the fields of a related input, but need not.
    """
    pairs = list(_outputs(verify, tracker, clause))
    topics_with_own_outputs = {entry.record.topic for entry, output in pairs if output not in tracker.shared_outputs}
    for entry, output in pairs:
        joined = [peer for peer in tracker.round_of(entry) if peer.record.topic not in topics_with_own_outputs]
        sharing_output = (
            [peer for peer in tracker.inputs if output in peer.outputs] if output in tracker.shared_outputs else []
        )
        related = [peer for peer in tracker.round_of(entry) if _are_related(tracker, entry, peer)]
        yield entry, output, _problem(clause, output, [entry, *joined, *sharing_output], related)


def _are_related(tracker: InputTracker, entry: TrackedInput, peer: TrackedInput) -> bool:
    """Whether two inputs have the same key, or the key or value of one has the other's ID."""

    def refers_to(source: TrackedInput, target: TrackedInput) -> bool:
        return any(tracker.id_text(target) in (text or "") for text in field_texts(source.record, ("key", "value")))

    has_same_key = entry.record.key is not None and entry.record.key == peer.record.key
    return has_same_key or refers_to(entry, peer) or refers_to(peer, entry)


def _problem(clause: Required, output: ServiceRecord, joined: list[TrackedInput], related: list[TrackedInput]) -> str:
    """Describe how an output breaks a `require` clause, or return an empty string.

    An `equal` field must have the value of one of the `joined` inputs. If none of them has the field, the output may
    omit it, or take it from one of the `related` inputs.
    """
    for name in clause.present:
        if _non_null_field(output, name) is None:
            return f"without {shown(name)}"
    for source, name in clause.equal.items():
        has_field, given = _non_null_field(output, name) is not None, _input_values(joined, source)
        if not given and has_field:
            given = _input_values(related, source)
        if given and not any(is_same(text, field_text(output, name)) for text in given):
            return f"whose {shown(name)} should be {shown(given[0])}"
        if not given and has_field:
            return f"with {shown(name)}, although its input has no {shown(source)}"
    return ""


def _input_values(entries: list[TrackedInput], name: str) -> list[str]:
    return [text for entry in entries if (text := field_text(entry.record, name)) is not None]


def _non_null_field(output: ServiceRecord, name: str) -> str | None:
    """Return a field of an output, or None if it is absent. A null header or column counts as absent."""
    if name.startswith("header:"):
        output = replace(output, headers=tuple(header for header in output.headers if header[1] is not None))
    text = field_text(output, name)
    return None if name.startswith("column:") and text in NULL_COLUMNS else text
