"""Decides whether the safeguards promised to keep a committed record that an election dropped.

They did if another replica still had the record, and was back in time for the election. That is decided from the
replicas' logs and the brokers' registrations, not from what they reported to the controller. docs/reference/behavior.md
states the promise and its exceptions.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

from fencepost.analysis.cluster.epoch_runs import EpochRuns
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.timeline import FollowerLog, Leadership, LogTimeline, MetadataVersion, PartitionLog

_SESSIONS_TO_WAIT = 2


def broken_promises(timeline: LogTimeline, log: PartitionLog) -> Iterator[tuple[Leadership, int, str]]:
    """Yield each leader that lacked a promised record, the first such offset, and a replica that had it."""
    reported: set[Leadership] = set()
    for appender in dict.fromkeys(appender for appender, _ in log.dropped_commits()):
        appended = Ranges(range(appender.inherited.end, appender.end))
        for (_, held), (successor, kept) in pairwise(log.holdings(appender, appended)):
            dropped = held - kept
            if not dropped or successor in reported:
                continue
            if replica := ignored_replica(timeline, log, appender, successor, dropped.first):
                reported.add(successor)
                yield successor, dropped.first, replica


def ignored_replica(
    timeline: LogTimeline, log: PartitionLog, appender: Leadership, successor: Leadership, offset: int
) -> str | None:
    """Return a replica whose copy of a record the election of `successor` had to keep, or None if there is none."""
    if not timeline.setting.has_safeguards or not _was_committed_before(log, appender, successor, offset):
        return None
    election = _election_of(log, successor)
    if election is None:
        return None
    before, after = election
    if not _does_promise_apply(timeline, log, appender.appended_us(offset), after):
        return None
    # The trace has the bounds of a log, but does not show which of its batches are corrupt.
    corrupt = {fault.node for fault in timeline.unrepaired(log, after.time_us) if fault.is_latent}
    if before.state.electable and successor.node in corrupt:
        return None  # it had not noticed the damage, so no logs were compared
    for broker in after.state.replicas:
        node = timeline.model.name(broker)
        follower = next(
            (
                following
                for following in log.followers
                if following.node == node and following.epoch >= after.state.leader_epoch
            ),
            None,
        )
        if follower is None or node in corrupt or not _has_record(log, follower, appender, offset):
            continue
        is_outranked = broker not in before.state.last_known_elr and _is_newer_branch(successor.inherited, follower.log)
        if not is_outranked and _was_in_time(timeline, broker, follower, after, _wait_began_us(log, before)):
            return node
    return None


def _was_committed_before(log: PartitionLog, appender: Leadership, successor: Leadership, offset: int) -> bool:
    """An election may drop an uncommitted record, even if a later leader brings it back and commits it."""
    holders = (leader for leader, has_record in log.possession(appender, offset) if has_record)
    return any(leader.epoch < successor.epoch and leader.high_watermark > offset for leader in holders)


def _election_of(log: PartitionLog, successor: Leadership) -> tuple[MetadataVersion, MetadataVersion] | None:
    """Return the metadata before and after the election that chose a leader's log, if the trace has it.

    A replica that wins an unclean election may be fenced before it leads, and then win a clean one.
    """
    predecessor = log.leaders[log.leaders.index(successor) - 1]
    for before, after in reversed([*log.unclean_elections()]):
        if predecessor.epoch < after.state.leader_epoch <= successor.epoch:
            return before, after
    elections = (
        (before, after)
        for before, after in pairwise(log.versions)
        if before.state.leader_epoch + 1 == after.state.leader_epoch == successor.epoch
    )
    return next(elections, None)


def _does_promise_apply(timeline: LogTimeline, log: PartitionLog, appended_us: int, elected: MetadataVersion) -> bool:
    at_us = elected.time_us
    topics = timeline.configs.during(log.key.topic, elected.node, at_us, at_us)
    allows_unclean = any(topic.unclean_leader_election for topic in topics)
    is_loss_accepted = allows_unclean or timeline.was_election_requested(log.key, at_us)
    voter_faults = timeline.damaged_voters(at_us)
    is_voter_corrupt = any(fault.is_latent for fault in voter_faults)
    has_lost_majority = 2 * len({fault.node for fault in voter_faults}) >= max(len(timeline.setting.voters), 1)
    is_exempt = is_loss_accepted or is_voter_corrupt or has_lost_majority or bool(timeline.setting.legacy)
    return timeline.has_elr(appended_us, at_us) and not is_exempt


def _has_record(log: PartitionLog, follower: FollowerLog, appender: Leadership, offset: int) -> bool:
    """Whether a log has a record, or has deleted it. A log deletes only records that were committed."""
    if offset >= follower.log.start:
        return follower.log.epoch_at(offset) == appender.epoch
    earlier = (leader for leader in log.appenders(offset) if leader.epoch < appender.epoch)
    return not any(log.was_committed(leader, offset) for leader in earlier)


def _is_newer_branch(elected: EpochRuns, other: EpochRuns) -> bool:
    """Whether two logs diverge, and the elected one ends in a later epoch. Neither shows which was committed."""
    return elected.first_difference(other, elected.end) is not None and elected.epochs[-1] > other.epochs[-1]


def _wait_began_us(log: PartitionLog, before: MetadataVersion) -> int | None:
    """Return when the ISR and the ELR became empty, if they were before the election and the trace shows it."""
    if before.state.electable:
        return None
    emptied_us = [
        later.time_us
        for earlier, later in pairwise(log.versions)
        if earlier.state.electable and later.time_us <= before.time_us
    ]
    return max(emptied_us, default=None)


def _was_in_time(
    timeline: LogTimeline, broker: int, follower: FollowerLog, elected: MetadataVersion, wait_began_us: int | None
) -> bool:
    """Whether a follower's process was unfenced at the election, or registered while the election had to wait."""
    states = [change for change in timeline.broker_states.get(broker, ()) if change.time_us >= follower.started_us]
    earlier = [change.event.state for change in states if change.event.metadata_offset < elected.state.metadata_offset]
    if earlier[-1:] == ["unfenced"]:
        return True
    is_clock_skewed = any(voter in timeline.clock_faults for voter in timeline.setting.voters)
    if wait_began_us is None or is_clock_skewed:
        return False
    session_ms = timeline.configs.lowest("broker.session.timeout.ms", elected.node, elected.time_us, elected.time_us)
    wait_us = _SESSIONS_TO_WAIT * session_ms * 1000
    deadline_us = max(elected.time_us, wait_began_us + wait_us)
    for first, second in pairwise(states):
        has_joined = (first.event.state, second.event.state) == ("registered", "unfenced")
        has_joined_promptly = has_joined and second.time_us - first.time_us < session_ms * 1000
        if has_joined_promptly and elected.time_us - wait_us < first.time_us <= deadline_us:
            return True
    return False
