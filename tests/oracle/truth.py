"""The oracle: the outcome of every record, from the facts alone. It imports nothing from Fencepost."""

from collections import Counter, defaultdict
from dataclasses import dataclass


@dataclass(frozen=True)
class Truth:
    """Records are (partition, offset, value). `lost` and `reordered` hold sends, and the others records."""

    log: dict
    """Every record that the final log holds or held before a deletion: stored, blocked, aborted or removed.

    A record whose commit had returned is lost if its transaction is aborted or still open.
    A record whose transaction did not commit is aborted even if the log has lost it since.
    """
    group: dict
    """Every committed record: processed, repeated, pending, skipped or before_subscription."""
    lost: list
    duplicates: list
    reordered: list
    causes: set
    """The cause codes that a result may name."""
    reordered_by_key: list
    """The sends that lie behind a later one with the same key."""
    processed_late: list
    """The records that the group first processed after a later one with the same key."""
    uncommitted: set
    """The values that were sent in a transaction whose records no consumer should have processed."""
    share_causes: set
    """The cause codes that a result may name for the share group."""
    resent_late: list
    """The sends that repeat a failed one, and lie behind a record that their producer first sent after that."""
    resent_late_by_key: list

    def records(self, outcome):
        return [record for record, one in (*self.log.items(), *self.group.items()) if one == outcome]


def truth_of(design, facts):
    log, serials, committed = {}, {}, []
    for partition, entries in facts.logs.items():
        bounds = facts.log_starts[partition], facts.stable_offsets[partition]
        for entry, outcome, is_committed in _outcomes(entries, facts.deleted[partition], *bounds):
            record = (partition, entry.offset, entry.value)
            log[record], serials[record] = outcome, entry.serial
            if is_committed:
                committed.append(record)
    on_disk = set(serials.values())
    for send in facts.sends:
        if send.is_transactional and send.offset is not None and not (send.is_acknowledged or send.serial in on_disk):
            log[send.partition, send.offset, send.value] = "aborted"
    kept = {serials[record] for record in committed}
    lost = [send for send in facts.sends if send.is_acknowledged and send.serial not in kept]
    lost_serials = {send.serial for send in lost}
    log |= {record: "lost" for record, serial in serials.items() if serial in lost_serials}  # its commit marker is gone
    copies = defaultdict(list)
    for record in committed:
        copies[record[2]].append(record)
    duplicates = [record for same in copies.values() for record in same[1:]]
    causes = _causes(design, facts, lost, [[serials[record] for record in same] for same in copies.values()])
    group = {record: _group_outcome(design, facts, record) for record in committed}
    reordered = _reordered(facts, [serials[record] for record in committed])
    if reordered:
        causes.add("retry")  # a library sends in order, so only its retry can be overtaken
    by_key = _reordered(facts, [serials[record] for record in committed], by_key=True)
    resent = [
        _resent_late(facts, [serials[record] for record in committed], by_key=is_keyed) for is_keyed in (False, True)
    ]
    if resent[0]:
        causes.add("sent-late")
    uncommitted = {send.value for send in facts.sends if send.is_transactional} - {value for *_, value in committed}
    if design.consumer.isolation == "read_uncommitted":
        causes.add("read-uncommitted")
    late = processed_late(facts, facts.processed)
    share_causes = _share_causes(design, facts, causes) if design.share else set()
    return Truth(log, group, lost, duplicates, reordered, causes, by_key, late, uncommitted, share_causes, *resent)


def _outcomes(entries, deleted, log_start, reported_stable):
    """Yield each record of a partition with its outcome, and whether it was committed."""
    log = sorted((deleted | entries).values())
    decisions, next_marker = {}, {}
    for entry in reversed(log):
        if entry.marker:
            next_marker[entry.producer_id] = entry.marker
        else:
            decisions[entry] = next_marker.get(entry.producer_id, "open") if entry.is_transactional else "commit"
    # An open transaction still blocks the log after its records are deleted, unless the broker has lost its state too.
    blocking = (one.offset for one in decisions if decisions[one] == "open")
    stable = min((offset for offset in blocking if offset >= log_start or reported_stable == log_start), default=None)
    for entry in reversed(decisions):
        if decisions[entry] == "abort":
            outcome = "aborted"
        elif entry.offset < log_start or entry.offset not in entries:
            outcome = "removed"
        else:
            outcome = "stored" if stable is None or entry.offset < stable else "blocked"
        yield entry, outcome, decisions[entry] == "commit"


def _group_outcome(design, facts, record):
    partition, offset, _ = record
    if facts.processed[record]:
        return "processed" if facts.processed[record] == 1 else "repeated"
    is_backlog = record in facts.backlog
    is_wanted = facts.delivered[record] or offset >= facts.rewound_to.get(partition, offset + 1)
    if is_backlog and design.consumer.reset == "latest" and not is_wanted:
        return "before_subscription"
    frontier = facts.frontiers[partition]
    end = max(facts.logs[partition], default=-1) + 1
    if not facts.has_drained and not facts.log_starts[partition] <= frontier <= end:
        frontier = end if design.consumer.reset == "latest" else 0  # the next member finds its offset out of range
    if _is_seek_undone(facts, partition, offset):
        frontier = facts.committed[partition]
    is_gone = offset < facts.log_starts[partition] or offset not in facts.logs[partition]
    return "skipped" if offset < frontier or is_gone else "pending"


def _is_seek_undone(facts, partition, offset):
    """Whether a member sought past a record, and ended before it polled a later one or committed that position."""
    committed = facts.committed[partition]
    has_moved_on = any(number == partition and later > offset for number, later, _ in facts.delivered)
    return (
        (partition, offset) in facts.prefetched and committed is not None and committed <= offset and not has_moved_on
    )


def processed_late(facts, processed):
    """Return the records that a group first processed after a later one with the same key."""
    keys = {(send.partition, send.value): send.key for send in facts.sends}
    furthest, found = {}, []
    for partition, offset, value in processed:
        key, entry = keys[partition, value], (facts.deleted[partition] | facts.logs[partition]).get(offset)
        if key is not None and entry is not None and entry.value == value:  # a lost record has no place in the order
            if offset < furthest.get(key, -1):
                found.append((partition, offset, value))
            furthest[key] = max(offset, furthest.get(key, -1))
    return found


def _reordered(facts, serials, *, by_key=False):
    """Return the sends whose first copy lies behind a later send of the same producer to the same partition."""
    latest, found = {}, []
    for send in (facts.sends[serial] for serial in dict.fromkeys(serials)):
        if by_key and send.key is None:
            continue
        stream = (send.session, send.partition, send.key if by_key else None)
        if send.serial < latest.get(stream, -1):
            found.append(send)
        latest[stream] = max(send.serial, latest.get(stream, -1))
    return found


def _resent_late(facts, serials, *, by_key):
    """Like `_reordered`, but a value that was sent again keeps the position of its first send in that session."""
    first_sends, first_copies = {}, {}
    for send in facts.sends:
        first_sends.setdefault((send.session, send.value), send.serial)
    for send in (facts.sends[serial] for serial in serials):
        first_copies.setdefault(first_sends[send.session, send.value], send)
    late = _reordered(facts, first_copies, by_key=by_key)
    return [first_copies[send.serial] for send in late if first_copies[send.serial] is not send]


def _causes(design, facts, lost, serials_by_value):
    def happened(*events):
        return not facts.happened.isdisjoint(events)

    leader_failed = happened("kill-leader", "pause-leader", "isolate-leader", "kill-coordinator", "stop-leader")
    may_truncate = leader_failed or happened("lose-unreplicated", "unclean-election", "power-loss")
    deletes = any(facts.deleted.values())
    may_reassign = may_truncate or happened("reassignment", "pause-consumer", "add-partition", "reject-commits")
    # aiokafka's auto-commit runs in the background, while the records of the last poll are still being processed.
    commits_in_background = (design.consumer.commit, design.consumer.library) == ("auto", "aiokafka")
    commits_early = design.consumer.commit == "before" or design.consumer.queues or commits_in_background
    # If nothing was processed after a seek, the brokers see only the commit that made the skip permanent.
    ends_with_seek = any(
        all(number != partition or offset < left for number, offset, _ in facts.processed)
        for partition, left in facts.prefetched
    )
    commits_its_seek = ends_with_seek or (bool(facts.prefetched) and design.consumer.commit == "before")
    conditions = {
        "committed-offset": may_reassign or commits_its_seek or (commits_early and not facts.has_drained),
        "no-offset": may_reassign or bool(design.backlog),
        "offset-expired": happened("expire-offsets"),
        "offset-lost": happened("power-loss", "unclean-election"),
        "out-of-range": may_truncate or deletes or happened("seek"),
        "operator-reset": happened("rewind-group", "advance-group"),
        "truncation": may_truncate,
        "seek": happened("seek"),
        "retention": happened("retention") and deletes,
        "delete-records": happened("delete-records") and deletes,
        "retry": any(max(Counter(serials).values()) > 1 for serials in serials_by_value),
        "sent-twice": any(len(set(serials)) > 1 for serials in serials_by_value),
        "acks-0": design.producer.acks == "0",
        "acks-1": any(send.acks == "1" for send in lost),
        "unclean-election": happened("unclean-election"),
        "disk-loss": happened("power-loss"),
        "unknown": True,
    }
    return {cause for cause, is_true in conditions.items() if is_true}


def _share_causes(design, facts, causes):
    share = facts.share
    may_fail_over = "truncation" in causes
    member_ended = not facts.happened.isdisjoint(("kill-consumer", "stop-consumer"))
    was_delayed = may_fail_over or member_ended or "pause-consumer" in facts.happened
    may_be_redelivered = bool(design.share.releases or design.share.stalls) or was_delayed or not design.drains
    conditions = {
        "delivery-limit": may_be_redelivered,
        "accepted": any(not share.processed[record] for record in share.accepted),
        "lock-expired": bool(design.share.stalls) or was_delayed,
        "released": False,  # a member does no work on a record that it releases
        "session-closed": was_delayed,
        "share-state-loaded": may_fail_over,
        "read-uncommitted": design.share.isolation == "read_uncommitted",
    }
    shared = causes & {"retention", "delete-records", "truncation", "offset-lost", "unclean-election", "disk-loss"}
    return {"unknown", *shared, *(cause for cause, is_true in conditions.items() if is_true)}
