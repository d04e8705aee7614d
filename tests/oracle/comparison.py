"""Compares Fencepost's result, as JSON, with the oracle's truth."""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from tests.oracle.libraries import GROUP, SHARE_GROUP, TOPIC
from tests.oracle.record_causes import true_causes
from tests.oracle.truth import processed_late
from tests.oracle.workers import DELIVERY_LIMIT

_AT_LEAST_ONCE = ("no-lost-acks", "worked-at-least-once")


class Disagreement(NamedTuple):
    """`kind` is false-pass, false-alarm, wrong-count, false-cause or crash."""

    kind: str
    subject: str
    expected: str
    observed: str


def disagreements(design, facts, truth, result):
    yield from _verdicts(design, facts, truth, result)
    yield from _counts(design.consumer.reports and bool(facts.work or facts.undone), truth, result)
    yield from _aborted_count(design.consumer.reports, facts.processed, facts.sends, truth, _row(result, GROUP))
    if design.share:
        yield from _share_counts(design.share, facts.share, truth, _row(result, SHARE_GROUP))
    for anomaly in result["anomalies"]:
        needs_proof = anomaly["cause"] not in ("unknown", "interleaving")
        if (needs_proof and not anomaly["proof"]) or not all(fact["events"] for fact in anomaly["proof"]):
            yield Disagreement("false-cause", "proof", "events for every fact", anomaly["sentence"])


class Place(NamedTuple):
    partition: int
    offset: int
    other: int
    time_s: float


def record_causes(facts, explained):
    """Yield the finding of each affected record, the cause that Fencepost named, and the true ones."""
    for finding, cause in explained:
        for index in range(finding.count if finding.partition.topic == TOPIC else 0):
            other = max(finding.again_at, finding.previous) + index
            place = Place(
                finding.partition.partition, finding.offset + index, other, facts.began_s + finding.time_us / 1e6
            )
            yield finding, "unknown" if cause is None else cause.code, true_causes(facts, finding.anomaly, place)


def false_causes(causes):
    for finding, named, true in causes:
        if named != "unknown" and named not in true:
            yield Disagreement("false-cause", f"{finding.anomaly} by {named}", str(sorted(true)), finding.message)


def is_inconclusive(result):
    """Whether the checks of at-least-once processing were left undecided."""
    return any(check["outcome"] == "unknown" for check in result["checks"] if check["id"] in _AT_LEAST_ONCE)


class _Violations(NamedTuple):
    """A check must not pass if there are `certain` violations, and may fail only for those or for `possible` ones."""

    certain: list
    possible: Sequence = ()


def _verdicts(design, facts, truth, result):
    reports = design.consumer.reports
    late = truth.processed_late if reports else []
    if design.share and design.share.reports:
        late = late + processed_late(facts, facts.share.processed)
    skipped = truth.records("skipped")
    # Without reports, a pass claims only that the records were polled or, without a history, fetched.
    prefetched = () if design.has_histories else facts.prefetched
    unfetched = [record for record in skipped if not (facts.delivered[record] or record[:2] in prefetched)]
    resent, resent_by_key = (truth.resent_late, truth.resent_late_by_key) if design.has_histories else ([], [])
    violations = {
        "no-lost-acks": _Violations(truth.lost),
        "no-duplicates": _Violations(truth.duplicates),
        # Brokers can tell that a resend is late only if one of them saw the attempt that failed.
        "per-partition-order": _Violations(truth.reordered + resent, truth.resent_late),
        "per-key-order": _Violations(truth.reordered_by_key + late + resent_by_key, truth.resent_late_by_key),
        "worked-at-least-once": _Violations(skipped if reports else unfetched, skipped),
        "worked-at-most-once": _Violations(_repeated(facts.processed)),
        "aborted-never-read": _aborted(facts.processed, truth),
        **(_share_violations(design.share, facts, truth) if design.share else {}),
    }
    for check in result["checks"]:
        certain, possible = violations.get(check["id"], ([], []))  # the built-in checks concern the correct brokers
        if check["outcome"] == "violated" and not (certain or possible):
            yield Disagreement("false-alarm", check["id"], "no violation", check["detail"])
        if check["outcome"] == "holds" and certain:
            yield Disagreement("false-pass", check["id"], f"{len(certain)} violations: {certain[0]}", check["detail"])


def _repeated(counts):
    return [record for record, count in counts.items() if count > 1]


def _aborted(done, truth):
    """The log shows that a record was aborted. If it has lost the record, its transaction may have ended either way."""
    certain = [record for record in done if truth.log.get(record) == "aborted" and record not in truth.unresolved]
    return _Violations(certain, [record for record in done if record[2] in truth.uncommitted])


def _share_violations(design, facts, truth):
    """Without reports, the decision to accept stands for processing. A decision that was not confirmed may be lost."""
    share = facts.share
    done = share.processed if design.reports else share.accepted
    passed = [one for one in truth.group if one[1] < share.frontiers.get(one[0], 0)]
    gone = [one for one in truth.group if truth.log[one] == "removed"]
    unfinished = [one for one in passed if not (done[one] or share.rejected[one])]
    # A record is also archived if its member ends, or its lock expires, during the last delivery.
    at_limit = [one for one, count in share.delivered.items() if count >= DELIVERY_LIMIT]
    unconfirmed = [one for one in (*passed, *gone, *share.exhausted, *at_limit) if one not in share.confirmed]
    unworked = [one for one in share.accepted if not share.processed[one]]
    never_delivered = [one for one in passed if not share.delivered[one] and one not in gone]
    # A coordinator that has lost its state reports no start offset, while the partition's leader still has one.
    is_reset = facts.happened & {"power-loss", "unclean-election"}
    withheld = [
        one for one in truth.group if is_reset and share.frontiers.get(one[0]) == -1 and not share.delivered[one]
    ]
    aborted = _aborted(done, truth)
    return {
        "shared-worked-at-least-once": _Violations(unfinished, unconfirmed + unworked + withheld),
        "shared-worked-at-most-once": _Violations(_repeated(share.processed), _repeated(share.accepted)),
        "shared-aborted-never-read": _Violations(
            [one for one in aborted.certain if design.reports or one in share.confirmed], aborted.possible
        ),
        "shared-share-no-record-skipped": _Violations([], never_delivered + withheld),
    }


def _row(result, group):
    (row,) = (row for row in result["groups"] if row["group"] == group)
    return row


def _aborted_count(reports, processed, sends, truth, row):
    certain, possible = _aborted(processed if reports else (), truth)
    # The group may have fetched a lost record at the same offset, and a report does not say which one it is for.
    sent = Counter((send.partition, send.offset) for send in sends)
    certain = [record for record in certain if sent[record[:2]] <= 1]
    if not len(certain) <= row["aborted"] <= len(possible) and not _reuses_offsets(truth, processed):
        yield Disagreement("wrong-count", f"{row['group']} aborted", f"{len(certain)} to {len(possible)}", str(row))


def _reuses_offsets(truth, records):
    """Whether a report may have been for either of two records. The result then counts neither."""
    known = {*truth.log, *records}
    return len({record[:2] for record in known}) < len(known)


def _share_counts(design, share, truth, row):
    """Each count lies between what the members know for certain, and what they allow."""

    def committed(*sets):
        return {record for record in truth.group if all(record in one for one in sets)}

    worked = share.processed if design.reports else share.accepted
    outcomes = ("accepted", "rejected", "archived", "released", "delivered", "pending", "skipped", "unknown")
    counts = row | {"total": sum(row[name] for name in (*outcomes, "before_subscription"))}
    everything, decided = committed(), {*share.accepted, *share.rejected}
    bounds = {
        "total": (everything, everything),
        "accepted": (committed(share.confirmed, worked) - set(share.rejected), committed(share.accepted, worked)),
        "rejected": (committed(share.confirmed, share.rejected) - set(share.accepted), committed(share.rejected)),
        "archived": (committed(share.exhausted) - decided, everything - share.confirmed),
        "redelivered": (committed(_repeated(share.delivered)), everything),
        "pending": (set(), everything - set(share.delivered)),
    }
    for name, (low, high) in bounds.items():
        # A broker confirms a decision about a deleted record without applying it. The result may call those unknown.
        ignored = min(row["unknown"], sum(truth.log[one] == "removed" for one in low)) if name in outcomes else 0
        if not len(low) - ignored <= counts[name] <= len(high):
            yield Disagreement("wrong-count", f"share group {name}", f"{len(low)} to {len(high)}", str(row))
    if design.reports:
        yield from _aborted_count(True, share.processed, (), truth, row)


def _counts(reports, truth, result):
    """A group that never finished a record has made no report, so its result counts deliveries."""
    (topic,) = (row for row in result["records"] if row["topic"] == TOPIC)
    group = _row(result, GROUP)
    expected = {name: len(truth.records(name)) for name in ("stored", "blocked", "aborted", "removed")}
    expected |= {"lost": sum(send.acks != "0" for send in truth.lost), "duplicates": len(truth.duplicates)}
    # The logs do not show whether a coordinator committed a transaction that they have lost, and that never returned.
    if 0 < expected["aborted"] - topic["aborted"] <= min(topic["dropped"], len(truth.unresolved)):
        expected["aborted"] = topic["aborted"]
    yield from _differences("topic", expected, topic)
    if reports:
        outcomes = ("processed", "repeated", "pending", "skipped", "before_subscription")
        yield from _differences("group", {name: len(truth.records(name)) for name in outcomes}, group)
    else:
        yield from _differences("group", {"processed": 0, "is_reported": False}, {**group, "unknown": 0})
        if group["skipped"] > len(truth.records("skipped")):
            yield Disagreement("wrong-count", "group skipped", f"at most {len(truth.records('skipped'))}", str(group))


def _differences(what, expected, observed):
    """Records that the result calls unknown may be missing from any count, but no count may be too high."""
    wrong = [name for name, count in expected.items() if not count - observed["unknown"] <= observed[name] <= count]
    if wrong:
        yield Disagreement("wrong-count", f"{what} {', '.join(wrong)}", str(expected), str(observed))
