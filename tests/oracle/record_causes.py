"""The true cause of what happened to one record, from the facts alone. It imports nothing from Fencepost.

Each function returns the codes that are true of that record. There are several if several things happened to it, such
as a commit that passed it and a later deletion.
"""

from itertools import pairwise

_DATA_LOSS = {"power-loss": "disk-loss", "unclean-election": "unclean-election"}


def true_causes(facts, anomaly, place):
    """`place` has the `partition` and `offset` of the record, the `other` offset of a pair, and its `time_s`."""
    if reader := {"aborted-read": facts, "share-aborted-read": facts.share}.get(anomaly):
        return {"read-uncommitted"} if reader.reads_uncommitted else _data_losses(facts.happened)
    by_anomaly = {
        "group-skip": _skipped,
        "group-repeat": _repeated,
        "duplicate": _duplicated,
        "nonmonotonic-send": _late,
        "removed": _removed,
        "share-removed": _removed,
        "share-archived": _archived,
        "share-unprocessed": _accepted,
        "share-repeat": _redelivered,
        "share-skip": _passed,
    }
    return by_anomaly.get(anomaly, _lost)(facts, place)


def _data_losses(events):
    return {code for event, code in _DATA_LOSS.items() if event in events}


def _entry(facts, partition, offset):
    return facts.logs[partition].get(offset) or facts.deleted[partition].get(offset)


def _lost(facts, place):
    sends = (one for one in facts.sends if one.partition == place.partition and one.offset in (place.offset, -1, None))
    return {f"acks-{one.acks}" for one in sends if one.acks != "all"} | _data_losses(facts.happened)


def _removed(facts, place):
    return set(facts.deleted_by[place.partition, place.offset])


def _duplicated(facts, place):
    first, second = (_entry(facts, place.partition, offset) for offset in (place.offset, place.other))
    return _retry(facts.sends[first.serial]) if first.serial == second.serial else {"sent-twice"}


def _retry(send):
    return {"retry-in-new-epoch", "producer-state-reloaded"} if send.is_idempotent else {"retry"}


def _late(facts, place):
    ahead, late = (facts.sends[_entry(facts, place.partition, one).serial] for one in (place.offset, place.other))
    is_resend = any(one.value == late.value for one in facts.sends[: late.serial])
    return (_retry(late) if late.serial < ahead.serial else set()) | ({"sent-late"} if is_resend else set())


def _repeated(facts, place):
    work = [one for one in facts.work if one.record[:2] == (place.partition, place.offset)]
    for record in dict.fromkeys(one.record for one in work if one.time_s >= place.time_s - 1e-5):
        for first, second in pairwise(one for one in work if one.record == record):
            if second.time_s >= place.time_s - 1e-5:
                earlier, later = sorted((first.jump, second.jump))
                # If two members went back before either processed the record, the repeat needed both moves.
                needed_both = earlier.kind == "truncation" and later.time_s < first.time_s
                found = _of_jump(facts, later) | ({"truncation"} if needed_both else set())
                return found | (_before_truncation(facts, later, first) if later.kind == "truncation" else set())
    return set()


def _before_truncation(facts, jump, work):
    """A consumer validates the offset at which it resumes. If that was low enough already, it is a cause too."""
    resumed = [one for one in facts.jumps if one.partition == jump.partition and one.time_s < jump.time_s][-1]
    return _of_jump(facts, resumed) if resumed.time_s > work.time_s and resumed.offset <= work.record[1] else set()


def _skipped(facts, place):
    """A record is skipped by the first jump past it, after the group was last in a position to read it."""
    partition, offset = place.partition, place.offset
    entry = _entry(facts, partition, offset)
    record = partition, offset, entry.value
    was_polled, sent_s = bool(facts.delivered[record]), facts.sends[entry.serial].time_s
    found = _removed(facts, place) | ({"operator-reset"} if offset in facts.reset_over[partition] else set())
    if was_polled:
        found.add("aborted-transaction" if record in facts.undone else "committed-offset")
    jumps = [one for one in facts.jumps if one.partition == partition]
    since_s = max([sent_s, *(one.time_s for one in jumps if one.offset <= offset)])
    past = [one for one in jumps if one.offset > offset and not (was_polled and one.kind == "seek")]
    ahead = [one for one in jumps if one.time_s < sent_s][-1:] if since_s == sent_s else []
    # A truncation only moves a position back. A return from which the group polled nothing leaves a skip as it was.
    forward = [one for one in past if one.kind != "truncation"]
    used_s = max([sent_s, *(one.time_s for one in _used(facts, jumps) if one.offset <= offset)])
    firsts = (_first_since(past, since_s), _first_since(forward, since_s), _first_since(past, used_s))
    for jump in [*filter(None, firsts), *(one for one in ahead if one in past)]:
        found |= _of_jump(facts, jump)
        # If no broker accepted that position, the reset that replaced it is a cause too.
        found.update(
            one.kind for one in jumps[jumps.index(jump) + 1 :][:1] if one.kind == "out-of-range" and one in past
        )
    if was_polled and facts.last_polled_s[record] < since_s:  # the group went back, and then sought past it
        found.update([one.kind for one in jumps if one.offset > offset and one.time_s >= since_s][:1])
    if past and jumps[-1].offset < facts.log_starts[partition]:  # it ended at an offset from which it could not read
        found = found or _of_jump(facts, past[-1])
    if (_data_losses(facts.happened) and not was_polled) or any(
        one[0] == partition and one[1] >= offset and getattr(_entry(facts, *one[:2]), "value", None) != one[2]
        for one in facts.delivered
    ):
        found.add("truncation")
    return found


def _first_since(jumps, time_s):
    return next((one for one in jumps if one.time_s >= time_s), None)


def _used(facts, jumps):
    """Yield the jumps of one partition after which a member polled it, before the next jump."""
    for jump, end_s in zip(jumps, [*(one.time_s for one in jumps[1:]), float("inf")], strict=False):
        if any(jump.time_s <= time_s < end_s for time_s in facts.polls_s[jump.partition]):
            yield jump


def _of_jump(facts, jump):
    """A library sees only whether the group has an offset. The earlier events say what can have become of it."""
    found = {jump.kind}
    if jump.kind in ("committed-offset", "no-offset") and _data_losses(jump.earlier_events):
        found.add("offset-lost")
    if jump.kind == "no-offset" and "expire-offsets" in jump.earlier_events:
        found.add("offset-expired")
    resets = (one for one in facts.jumps if one.kind == "operator-reset" and one.time_s <= jump.time_s)
    if jump.kind == "committed-offset" and any(one[1:3] == jump[1:3] for one in resets):
        found.add("operator-reset")
    return found


def _archived(facts, place):
    return {"delivery-limit" for lock in facts.share.locks[place[:2]] if lock.is_last_attempt}


def _accepted(facts, place):
    record = *place[:2], _entry(facts, *place[:2]).value
    return {"accepted"} if facts.share.accepted[record] and not facts.share.processed[record] else set()


def _redelivered(facts, place):
    """Return what ended the record's earlier locks. A member does no work on a record that it releases."""
    found, until_s = set(), facts.share.repeated_s.get(place[:2], float("inf"))
    for lock, again in pairwise(one for one in facts.share.locks[place[:2]] if one.time_s <= until_s):
        found |= lock.ends - {"released"}
        if again.state != lock.state:
            found |= {"share-state-loaded", *("offset-lost" for _ in _data_losses(facts.happened))}
            if lock.until_s <= again.time_s:  # its time ran out while its broker was down
                found.add("lock-expired")
    return found


def _passed(facts, place):
    """Only lost data can put a start offset beyond a record that no member has finished."""
    return {"truncation", "offset-lost"} if _data_losses(facts.happened) else set()
