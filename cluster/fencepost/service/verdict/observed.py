"""State what a service did, without advice. Every start-up error and failed baseline shows these facts."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.analysis.wording import first_few_text
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import OffsetListed, RecordsFetched, RequestFailed, ShareRecordsFetched
from fencepost.service.recording.activity import Activity
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import counted

_NAMES_MAX = 8


def observed_facts(activity: Activity, inputs: Iterable[TrackedInput], *, sees_inside: bool = True) -> str:
    """Return the service's exits and, if the brokers show them (`sees_inside`), its reads, writes and commits."""
    exits = f"Observed: {counted(len(activity.exits()), 'exit')}."
    if not sees_inside:
        return exits
    fetches: list[RecordsFetched | ShareRecordsFetched] = [
        *activity.events(RecordsFetched),
        *activity.events(ShareRecordsFetched),
    ]
    read = {TopicPartition(fetch.topic, fetch.partition) for fetch in fetches}
    written = {batch.key for batch in activity.batches}
    unread = {entry.source for entry in inputs if entry.offsets} - read
    in_vain = _requested_in_vain(activity, read | written)
    committed = activity.committed_topics()
    sentences = [
        exits,
        f"Read {_names(sorted(read))}.",
        f"Never read the input in {_names(sorted(unread))}." if unread else "",
        f"Wrote {_names(sorted(written))}." if written else "Wrote to no topic.",
        f"Asked in vain for {_names(in_vain)}." if in_vain else "",
        f"Committed offsets in {_names(sorted(committed))}." if committed else "Committed no offsets.",
    ]
    return " ".join(filter(None, sentences))


def _requested_in_vain(activity: Activity, used: set[TopicPartition]) -> list[str]:
    """Return the topics and partitions that the service requested and never used, each with what it got."""
    responses = {lookup.topic: "no records" for lookup in activity.events(OffsetListed)}
    for failure in activity.events(RequestFailed):
        responses |= dict.fromkeys((*failure.topics, *failure.partitions), failure.error)
    used_names = {name for partition in used for name in (partition.topic, str(partition))}
    return [f"{name} ({response})" for name, response in sorted(responses.items()) if name not in used_names]


def _names(subjects: Iterable[object]) -> str:
    names = [shown(str(subject), 300) for subject in subjects]
    return first_few_text(names, _NAMES_MAX) or "nothing"
