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
    reordered_by_key: list
    """The sends that lie behind a later one with the same key."""
    processed_late: list
    """The records that the group first processed after a later one with the same key."""
    uncommitted: set
    """The values that were sent in a transaction whose records no consumer should have processed."""
    resent_late: list
    """The sends that repeat a failed one, and lie behind a record that their producer first sent after that."""
    resent_late_by_key: list
    unresolved: list
    """The records that are not in the final log, and whose commit was called but never returned."""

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
    on_disk, unresolved = set(serials.values()), []
    for send in facts.sends:
        if send.is_transactional and send.offset is not None and not (send.is_acknowledged or send.serial in on_disk):
            log[send.partition, send.offset, send.value] = "aborted"
            unresolved += [(send.partition, send.offset, send.value)] if send.was_commit_called else []
    kept = {serials[record] for record in committed}
    lost = [send for send in facts.sends if send.is_acknowledged and send.serial not in kept]
    lost_serials = {send.serial for send in lost}
    log |= {record: "lost" for record, serial in serials.items() if serial in lost_serials}  # its commit marker is gone
    copies = defaultdict(list)
    for record in committed:
        copies[record[2]].append(record)
    duplicates = [record for same in copies.values() for record in same[1:]]
    group = {record: _group_outcome(design, facts, record) for record in committed}
    reordered = _reordered(facts, [serials[record] for record in committed])
    by_key = _reordered(facts, [serials[record] for record in committed], by_key=True)
    resent = [
        _resent_late(facts, [serials[record] for record in committed], by_key=is_keyed) for is_keyed in (False, True)
    ]
    uncommitted = {send.value for send in facts.sends if send.is_transactional} - {value for *_, value in committed}
    late = processed_late(facts, facts.processed)
    return Truth(
        log,
        group,
        lost,
        duplicates,
        reordered,
        by_key,
        late,
        uncommitted,
        *resent,
        unresolved,
    )


def undo_aborted_work(facts, invoices):
    """Keep the work whose invoice is committed in the final log."""
    committed = {entry.value for entry, _, is_committed in _outcomes(invoices, {}, 0, 0) if is_committed}
    facts.undone = {one.record for one in facts.work if one.invoice not in committed}
    facts.work = [one for one in facts.work if one.invoice in committed]
    facts.processed = Counter(one.record for one in facts.work)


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
    if frontier < facts.log_starts[partition] or (frontier > end and not facts.has_drained):
        frontier = end if design.consumer.reset == "latest" else 0  # the next member finds its offset out of range
    if _is_position_undone(facts, partition, offset):
        frontier = facts.committed[partition]
    if record in facts.undone and (facts.committed[partition] is not None or design.consumer.reset == "earliest"):
        # only a commit makes that final
        frontier = facts.committed[partition] or 0
    is_gone = offset < facts.log_starts[partition] or offset not in facts.logs[partition]
    return "skipped" if offset < frontier or is_gone else "pending"


def _is_position_undone(facts, partition, offset):
    """Whether a member's position passed a record, and it ended before it polled a later one or committed that.

    The position was set by a seek, or was reached before a truncation. A reset would be repeated by the next member.
    """
    committed = facts.committed[partition]
    has_moved_on = any(number == partition and later > offset for number, later, _ in facts.delivered)
    has_jumped = any(one.partition == partition and one.offset > offset for one in facts.jumps)
    is_own = (partition, offset) in facts.prefetched or not has_jumped
    return is_own and committed is not None and committed <= offset and not has_moved_on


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
    """Return the resends that lie behind a value that one of their producers first sent later."""
    first_sends, first_copies, found = {}, {}, []
    for send in facts.sends:
        first_sends.setdefault(send.value, send)
    for send in (facts.sends[serial] for serial in serials):
        first = first_sends[send.value]
        if send.value in first_copies or (by_key and send.key is None):
            continue
        for ahead in first_copies.values() if send is not first else ():
            other = first_sends[ahead.value]
            is_same_stream = ahead.key == send.key if by_key else ahead.partition == send.partition
            if (
                is_same_stream
                and other.serial > first.serial
                and {other.session, ahead.session} & {first.session, send.session}
            ):
                found.append(send)
        first_copies[send.value] = send
    return found
