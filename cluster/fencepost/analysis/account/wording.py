"""One sentence for each kind of link. The configs that decided it follow in parentheses."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import UNEXPLAINED, Config, Move
from fencepost.analysis.account.reason import Reason
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.wording import process_change, some_of
from fencepost.base.plain_text import shown

_CLAUSES_MAX = 4

PROCESS_STATES = {
    **dict.fromkeys(("killed", "stopped", "paused", "powered-off"), "{parties}{as_leader} {process_change}{by_action}"),
    **dict.fromkeys(("started", "resumed"), "{parties} {process_change}"),
}
_EVENTS = {
    **PROCESS_STATES,
    "exited": "{subject} exits: {detail}",
    "ready": "{subject} is back in service",
    "disk-full": "The disk of {subject} is full",
    "disk-filled": "The disk of {subject} is full: {detail}",
    "disk-error": "The disk of {subject} returns an error",
    "processed": "{subject} processes it",
    "copy-sent": "{subject} sends its copy to {partitions}",
    "copy-acknowledged": "{subject} counts the copy as written",
    "copy-lost": "{partitions} loses the copy",
    "not-copied": "{subject} processes it, and sends no copy",
    "early-commit": "{subject} commits the record's offset, although its copy is not acknowledged",
    "uncommitted-copy": "{subject} gets it again, because its offset is not committed",
    "lost-commit": "{subject} gets it again, although its offset was committed",
    "started-beyond": "{subject} has no committed offset, and starts at the end of {partitions}",
    "rebalancing": "A rebalance of {subject} begins, and waits for {parties}",
    "fault": "Fault begins: {detail}",
    "healed": "Fault ends: {detail}",
    "step": "Step: {detail}",
    "controller": "{subject} becomes the active controller",
    "lost-vote": "{subject} has a new disk, so it cannot vote",
    "elected": "{subject} becomes the leader of {partitions}",
    "elected-uncleanly": "{subject}, which was not in sync, becomes the leader of {partitions}",
    "in-sync": "The ISR of {partitions} gains {parties}",
    "out-of-sync": "The ISR of {partitions} loses {parties}",
    "lost-heartbeats": "The heartbeats of {subject} still go to {parties}, which does not respond",
    "fenced": "{subject} is running, but is fenced because its session expires",
    "coordinator": "The coordinator of {subject} depends on {partitions}",
    "uncommitted": "{subject} stores the record, which {parties} cannot read until the high watermark passes it",
    "commit-blocked": "{subject} is blocked in a commit of its offsets",
    "committed": "The transaction of {subject} is committed",
    "aborted": "The transaction of {subject} is aborted",
    "transaction-expired": "The transaction of {subject} times out, so its coordinator aborts it",
    "transaction-held": "The open transaction of {subject} cannot end before its write to {partitions} does",
    "marker-held": "The previous transaction of {subject} cannot end before {partitions} has its marker",
    "hot-partition": "{partitions} gets {detail}. More instances cannot share one partition",
    "overloaded": "{subject} falls behind on {partitions}: it gets {detail}",
    "uneven": "The assignor divides each topic by itself, so {subject} gets more partitions than {parties}",
    "request-on-silent-connection": "{subject} uses a connection to {parties} that fell silent after {detail}",
    "response-on-silent-connection": "{parties} responds to {subject} on a connection that fell silent after {detail}",
    "timed-out": "A {detail} request of {subject} times out before {parties} has served it",
    "send-rejected": "{subject} rejects the send with {detail}",
    "gave-up": "{subject} gives up on the send with {detail}",
    "joined": "{subject} joins group {parties}, which starts a rebalance",
    "rejoined": "{subject} joins group {parties} again after {detail}, which starts a rebalance",
    "new-member": "{subject} is back in group {parties} as a new member, but the old one has not left",
    "dropped-id": "{subject} assumes that its session has ended, and joins group {parties} under a new ID",
    "static": "{subject} is a static member, so it stays in group {parties} when it stops",
    "left": "{subject} leaves group {parties}",
    "shut-down": "{subject} shuts down, and leaves group {parties}",
    "evicted": "{subject} has not polled in time, and leaves group {parties}",
    "poll-timeout": "{subject} has not polled in time, and stops its heartbeats",
    "failed": "{subject} leaves group {parties}, because it {detail}",
    "removed": "{subject} is removed from group {parties}",
    "assigned": "{moves}",
    "deleted": "{subject} deletes records of {partitions} that {parties} has not read",
    "old-timestamps": "Retention goes by timestamps, and {subject} wrote to {partitions} with ones {detail} old",
    "skipped": "{subject} continues at the next record that it can get, and misses {detail}",
}
_PARTS = {
    UNEXPLAINED: "This time is unexplained",
    # a leader
    "no-quorum": "The controllers have no majority, so no leader can be elected",
    "controller-election": "The controllers have yet to elect an active controller",
    "controller-cut-off": "No broker can reach the active controller, {subject}",
    "no-winner": "No controller gets the votes of a majority",
    "broker-session": "{subject} stays the leader of {partitions} until its session expires",
    "old-session": "{subject} cannot register again until the session of its old process expires",
    "leader-away": "{subject} is still listed as the leader of {partitions}",
    "leader-unaware": "{subject} has yet to learn that it leads {partitions}",
    "only-replica": "{partitions} waits for {parties}, its only replica",
    "full-replica": "{partitions} waits for {any_party}, whose disk is full",
    "failed-disk": "{subject} still leads {partitions}, although its disk has failed",
    "eligible-replica": "{partitions} waits for {any_party}, because no other replica is eligible to lead",
    "broker-starting": "{subject} is starting (restarts: startup-time)",
    "broker-recovering": "{subject} is recovering its logs",
    "broker-closing": "{subject} is closing its logs",
    "no-topic": "Topic {subject} does not exist",
    "too-few-brokers": "Topic {subject} cannot be created: {detail}",
    "not-created": "The controller rejects the creation of topic {subject}: {detail}",
    # a commit
    "min-isr": "{partitions} has too few replicas in sync, and waits for {any_party}",
    "throttled-replica": "{partitions} has too few replicas in sync until {parties} catches up under a throttle",
    "too-few-replicas": "{partitions} has too few working replicas, and waits for {any_party}",
    "follower": "The commit waits for {parties} to fetch from {subject}",
    "follower-timer": "The commit waits for {parties}, which only a timeout removes from the ISR of {partitions}",
    "slow-follower": "The commit waits for {parties}, which {is} slow, but still in the ISR of {partitions}",
    "joining-follower": "The commit waits for {any_party}, which is close to joining the ISR of {partitions}",
    "follower-without-quorum": "The commit waits for {parties}. Without an active controller, the ISR cannot shrink",
    "capacity": "Requests queue, because {subject} is at the limit of its capacity ({detail})",
    # a request
    "client-away": "The record waits for {subject} to run again",
    "quota": "{parties} throttles {subject}, which exceeds its quota",
    "cut-off": "{subject} cannot reach {parties}, the leader of {partitions}",
    "cut-off-from-successor": "{subject} cannot reach {parties}, which is going to lead {partitions}",
    "link": "The requests of {subject} to {parties} are held up",
    "after-fault": "The connection of {subject} to {parties} has yet to recover",
    "connect-timeout": "{subject} tries to connect to {parties} until that times out",
    "handshake-timeout": "{subject} connects to {parties}, and waits until the handshake times out",
    "request-timeout": "{subject} waits until its {detail} request to {parties} times out",
    "expiring-request": "{subject} waits for a response from {parties}. A record expires before its request times out",
    "silent-leader": "{subject} waits for a response from {parties}, even if {partitions} gets another leader",
    "former-leader": "{subject} still waits for a response from {parties}, which no longer leads {partitions}",
    "stale-leader": "{subject} gets {partitions} next, but will wait for {parties} even if another broker leads",
    "behind-write": "{subject} waits behind its write to {partitions}, which {parties} cannot commit yet",
    "earlier-requests": "{subject} waits behind its earlier requests, which {detail} commits one by one with {parties}",
    "find-leader": "{subject} has yet to find the new leader",
    "retry": "{subject} backs off after a broker has rejected {detail}",
    "rejected-again": "Each retry of {subject} fails too: a broker rejects {detail}",
    "pending-offsets": "{subject} gets no position while an open transaction of {parties} has offsets of its group",
    "overtaken-batch": "{parties} rejects each retry of {subject}, because it has appended a later batch",
    "rejected": "{parties} has rejected {detail}",
    "no-connection": "The attempts of {subject} to connect keep failing",
    "reconnect": "{subject} backs off before it connects again",
    "linger": "{subject} waits for more records to fill its batch",
    "no-metadata": "{subject} waits for the metadata of its topic",
    "initializing": "{subject} initializes its transactions",
    "send-queue": "{subject} has a queue of records{of_partitions}, and sends only so many in each round trip",
    "open-transaction": "{subject} keeps the transaction of the record open",
    "transaction-work": "{subject} works on further records of the same transaction",
    "ending-transaction": "{subject} waits for the end of its transaction",
    # a read
    "transaction": "An open transaction of {subject} blocks read_committed consumers of {partitions}",
    "read-replica": "{subject} reads {partitions} from the follower {parties}, and waits for it",
    "lagging-replica": "{subject} reads {partitions} from the follower {parties}, which has fallen behind",
    "kept-replica": "{subject} keeps reading {partitions} from the lagging follower {parties}, for up to five minutes",
    "lock": "The record stays locked for {subject}",
    "busy": "{subject} is busy with this record{of_partitions} or earlier ones",
    "backlog": "{subject} is reading earlier records{of_partitions}",
    "full-fetch": "{subject} is reading earlier records{of_partitions}, and gets only so many in each round trip",
    "first-fetch": "{subject} finds its position in {partitions}, and makes its first fetch",
    "fetch-wait": "The fetch of {subject} waits for more data",
    "offset-commit": "{subject} waits for its commit of offsets",
    "failure": "{subject} {detail}",
    # a rebalance
    "unassigned": "No member of {subject} is assigned {partitions} until one refreshes its metadata",
    "no-member": "Group {subject} has no member",
    "join-rejected": "The joins of {subject} are rejected with {detail}",
    "join-blocked": "The joins of {subject} are rejected with {detail} until the old session of {parties} expires",
    "member-cut-off": "{subject} cannot reach the coordinator of {parties}",
    "member-away": "The group waits for {subject}, which is still a member{with_partitions}",
    "member-kept": "The group waits for {subject}, which stays a member{with_partitions} while its session lasts",
    "member-restarting": "{subject} has yet to join again",
    "restart-backoff": "{subject} has crashed repeatedly, and waits longer before each restart",
    "member-session": "The group waits for the session of {subject} to expire{keeps_partitions}",
    "rebalance": "Group {subject} is rebalancing",
    "rebalance-timeout": "The rebalance waits for {subject}'s old membership until the rebalance timeout",
    "initial-delay": "The first rebalance of the empty group waits for more members",
    "heartbeat": "The rebalance waits for the next heartbeat of {parties}",
    "busy-member": "The rebalance waits for {parties}, which is busy with its batch",
    "long-batch": "{subject} is busy with a batch, and cannot join a rebalance before it ends",
    "member-join": "The rebalance waits for {parties} to join again",
    "member-sync": "The rebalance waits for {parties} to assign the partitions",
    "pending-member": "The rebalance waits for a new member that has an ID, and has not joined with it",
    "revocation": "The group waits for {subject} to give up {partitions}",
    "next-heartbeat": "{subject} gets {partitions} only with its next heartbeat",
}


def sentence(reason: Reason, times: int = 1) -> str:
    """Describe an event or a part that occurred a number of times."""
    template = _EVENTS.get(reason.kind) or _PARTS[reason.kind]
    partitions = some_of(map(shown, reason.partitions), "partitions")
    words = {
        "subject": shown(reason.subject),
        "parties": some_of(map(shown, reason.parties)),
        "any_party": " or ".join(map(shown, reason.parties)),
        "is": "is" if len(reason.parties) == 1 else "are",
        "process_change": process_change(reason.kind, is_plural=len(reason.parties) != 1),
        "partitions": partitions,
        "of_partitions": f" of {partitions}" if reason.partitions else "",
        "with_partitions": f" with {partitions}" if reason.partitions else "",
        "keeps_partitions": f", before it reassigns {partitions}" if reason.partitions else "",
        "as_leader": f", the leader of {partitions}," if reason.partitions else "",
        "by_action": f" ({reason.detail})" if reason.detail else "",
        "detail": reason.detail,
        "moves": _moves_text(reason.moves),
    }
    text = template.format_map(words)
    if times > 1 and reason.kind != UNEXPLAINED:
        text += f", {times:,} times"
    return with_configs(text, reason.configs)


def with_configs(clause: str, configs: Sequence[Config]) -> str:
    """End a sentence, with the configs that decided it."""
    texts = [f"{config}, whose change risks records" if config.risks_records else str(config) for config in configs]
    return f"{clause} ({', '.join(texts)})." if configs else f"{clause}."


def meanwhile_sentence(wait: Reason, length_s: float) -> str:
    """Describe a wait that ran beside a longer one."""
    text = sentence(wait)
    begins_with_name = _PARTS[wait.kind].startswith("{")
    return f"Meanwhile, for {duration_text(length_s)}, {text if begins_with_name else text[0].lower() + text[1:]}"


def wait_title(harm: Harm, wait_s: float) -> str:
    """Return the heading of a wait's account."""
    length = duration_text(wait_s) if wait_s >= 0.1 else f"{1000 * wait_s:.0f} ms"
    match harm.kind:
        case "failed-send":
            return f"Why a send of {shown(harm.client)} got no acknowledgement in {length}"
        case "read-wait" if harm.source:
            return f"Why a record took {length} from {shown(harm.source)} to {shown(harm.group or harm.client)}"
        case "read-wait":
            return f"Why a record waited {length} for {shown(harm.group or harm.client)}"
        case "partition-outage":
            return f"Why {harm.partition} was out for {length}"
        case "quorum-outage":
            return f"Why no controller was active for {length}"
    return f"Why {shown(harm.client)} waited for {length}"


def _moves_text(moves: Iterable[Move]) -> str:
    by_owners: dict[tuple[str, str], list[str]] = {}
    for move in moves:
        by_owners.setdefault((move.taken_by, move.lost_by), []).append(move.partition)
    clauses = []
    for (taker, loser), names in by_owners.items():
        partitions = some_of(map(shown, names), "partitions")
        if loser == taker:
            clauses.append(f"{shown(taker)} gets {partitions} back")
        else:
            clauses.append(f"{shown(taker)} takes {partitions}" + (f" from {shown(loser)}" if loser else ""))
    if len(clauses) > _CLAUSES_MAX:
        moved = sum(map(len, list(by_owners.values())[_CLAUSES_MAX - 1 :]))
        clauses[_CLAUSES_MAX - 1 :] = [f"{moved} more partitions move"]
    return ", and ".join(filter(None, (", ".join(clauses[:-1]), *clauses[-1:])))
