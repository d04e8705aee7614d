"""Tell the topics in which a service leaves work for itself, such as a retry topic, from those that hold its state.

A topic is the service's backlog if the service writes to it and commits there. Some stream libraries also subscribe to
their changelog, which they read only to recover, and never commit.

A retry topic looks the same until its first commit. So the wait for missing output is as long as if every assigned
topic were a backlog. After that wait, such a topic counts only if all the inputs in it still lack their output.
"""

from __future__ import annotations

from collections import defaultdict

from fencepost.service.recording.activity import Activity
from fencepost.service.recording.tracker import InputTracker


def uncommitted_topics(activity: Activity) -> set[str]:
    """Return the topics that the service writes and is assigned, but in which it has never committed."""
    written_partitions = {batch.key for batch in activity.batches}
    # A cursor is one group's progress in a partition. It has an `owned_since_us` while a member is assigned to that.
    assigned = {
        partition.topic
        for partition in written_partitions
        if any(cursor.owned_since_us for cursor in activity.cursors(partition))
    }
    return assigned - activity.committed_topics()


def unstarted_retry_topics(tracker: InputTracker, activity: Activity) -> set[str]:
    """Return the topics that look like retry topics in which the service has yet to make its first commit.

    The service writes and is assigned such a topic, and every input whose ID is in it still lacks output. If no batch
    of a topic could be read, it may have any IDs, and so it counts too.
    """
    numbers_by_topic: dict[str, set[int]] = defaultdict(set)
    for batch in activity.sightings.batches:
        # For each record of the batch, `numbers` has the positions in `tracker.inputs` of the inputs that it names.
        if batch.numbers:
            numbers_by_topic[batch.event.topic].update(*batch.numbers)

    def has_only_unfinished(topic: str) -> bool:
        entries = [tracker.inputs[number] for number in numbers_by_topic[topic]]
        return bool(entries) and all(map(tracker.incomplete, entries))

    return {
        topic for topic in uncommitted_topics(activity) if topic not in numbers_by_topic or has_only_unfinished(topic)
    }
