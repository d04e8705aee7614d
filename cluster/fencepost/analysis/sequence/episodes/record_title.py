"""The title of a record's diagram. It restates what the brokers did, and what the producer reported."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.analysis.logs.record_paths import RecordPath
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.outages.thresholds import DEGRADED_LATENCY_US
from fencepost.analysis.sequence.circumstances import Circumstances, latest
from fencepost.analysis.sequence.episodes.episode import some
from fencepost.analysis.sequence.followed_record import FollowedRecord
from fencepost.analysis.wording import listed
from fencepost.base.trace.events import CLIENT_EXITS, PartitionRoleChanged, Traced
from fencepost.base.units import US_PER_SECOND


def record_title(record: FollowedRecord, circumstances: Circumstances) -> str:
    """Return a sentence for each copy of a record, and one for the send if it waited or failed."""
    return " ".join([*_copies(record, circumstances), *_outcome(record)])


def _copies(record: FollowedRecord, circumstances: Circumstances) -> Iterator[str]:
    if not record.copies:
        yield f"No append of {record.name} to {record.partition} was observed."
        return
    yield _first_copy(record.copies[0], record.name, circumstances)
    if len(record.copies) > 2:
        offsets = [str(copy.offset) for copy in record.copies if copy.loss is None]
        kept = f"{len(offsets)} copies, at offsets" if len(offsets) > 1 else "it at offset"
        ending = f"the log keeps {kept} {some(offsets)}" if offsets else "all are lost"
        yield f"Retries append it {len(record.copies) - 1} more times, and {ending}."
    elif len(record.copies) == 2:
        first, retry = record.copies
        is_duplicate = first.loss is None and first.incarnation == retry.incarnation
        where = f"{' too,' if is_duplicate else ''} at offset {retry.offset}"
        yield f"{retry.append.node} stores the producer's retry{where}{', which is lost' if retry.loss else ''}."


def _first_copy(path: RecordPath, name: str, circumstances: Circumstances) -> str:
    acknowledgement = path.acknowledgement
    action = f"{acknowledgement.node} acknowledges" if acknowledgement else f"{path.append.node} appends"
    if path.loss is not None and path.loss.node == path.append.node:
        return f"{action} {name}, but no longer has it when it leads again."
    if path.loss is not None and path.loss.time_us < path.append.time_us:
        return f"{action} {name}, although {path.loss.node} has replaced it as the leader."
    if path.loss is not None:
        origin = ", from outside the ISR" if _is_from_outside_isr(path.loss, circumstances) else ""
        return f"{action} {name}, but {path.loss.node} becomes the leader without it{origin}."
    if acknowledgement is None:
        return f"{action} {name}, and no acknowledgement was observed."
    if acknowledgement.event.duplicate:
        retry = f"{acknowledgement.node} acknowledges the producer's retry, without storing the record again"
        return f"{path.append.node} appends {name}. Then {retry}."
    if acknowledgement.event.acks == 1:
        return f"{action} {name} with acks=1, which needs no follower."
    return f"{action} {name}{_condition(path, (path.commit or acknowledgement).time_us, circumstances)}."


def _is_from_outside_isr(election: Traced[PartitionRoleChanged], circumstances: Circumstances) -> bool:
    earlier = (state for state in circumstances.states if state.event.leader_epoch < election.event.leader_epoch)
    state = latest(earlier, election.time_us)
    return state is not None and election.node not in circumstances.electable(state.event)


def _condition(path: RecordPath, commit_us: int, circumstances: Circumstances) -> str:
    """Describe what allowed a leader to commit a record."""
    fetched = sorted(name for name, fetch in path.confirmations.items() if fetch.time_us <= commit_us)
    before, after = circumstances.isr(path.append.time_us), circumstances.isr(commit_us)
    removed = [name for name in before if name not in (*after, *fetched)]
    clauses = [
        f"{listed(names)} {'have' if len(names) > 1 else 'has'} {what}"
        for names, what in ((fetched, "fetched beyond it"), (removed, "left the ISR"))
        if names
    ]
    if after and not before:
        clauses.append(f"the ISR has changed to {listed(after)}")
    if clauses:
        return f" after {', and '.join(clauses)}"
    return " as the only in-sync replica" if after == [path.append.node] else ""


def _outcome(record: FollowedRecord) -> Iterator[str]:
    send, producer = record.send, record.producer
    if send is None:
        response = record.copies[-1].acknowledgement
        if response and (waited_us := response.time_us - record.start_us) >= DEGRADED_LATENCY_US:
            yield f"From the append, that takes {duration_text(waited_us / US_PER_SECOND)}."
        return
    waited_us = send.ended_us - send.called_us
    after = f" after {duration_text(waited_us / US_PER_SECOND)}" if waited_us >= DEGRADED_LATENCY_US else ""
    if not send.outcome or send.is_cut_off:
        yield f"{producer} is still waiting{after}."
    elif send.is_aborted_on_purpose:
        yield f"{producer} aborts its transaction."
    elif send.error in CLIENT_EXITS:
        yield f"{producer} is {send.error}{after}, before the send has an outcome."
    elif send.outcome == "failed":
        yield f"The send fails{after}: {send.error}."
    elif send.outcome == "unknown":
        yield f"{producer} gives up{after}, with an unknown outcome: {send.error}."
    elif send.producer.transactional_id:
        yield f"{producer} commits its transaction{after}."
    elif send.offset < 0 or not any(copy.acknowledgement for copy in record.copies):
        yield f"{producer} counts it as delivered{after}."
    elif after:
        yield f"{producer} gets the acknowledgement{after}."
