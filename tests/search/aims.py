"""Aims: steps that start some work of the cluster, prolong it or wait for it, so that an action can interrupt it.

A sync, an election or a commit takes a millisecond, so a step at a random time never meets one.
"""

from __future__ import annotations

from collections.abc import Callable

from tests.search.draft import REJOIN_MS, Draft, Moment, Work
from tests.search.settings import CLIENT_TIMEOUT_MS, LAG_MS, TOPIC

from fencepost.scenario import Document
from fencepost.scenario.explore.chains import OFFSETS, SHARE_STATE, TRANSACTIONS
from fencepost.scenario.explore.steps import log_uniform

Aim = Callable[[Draft, Moment, str], Work]

_STANDBY = "one(controllers - active-controller)"


def draw_work(draft: Draft, start: Moment) -> Work:
    """Add an aim. Those of the seed's own features are likelier, because other seeds cannot have them."""
    by_feature: dict[str, dict[Aim, float]] = {
        "trimmed": {_sync: 3},
        "compaction": {_cleaning: 6},
        "directories": {_move: 10},
        "snapshots": {_snapshot: 2},
        "unclean": {_shrinking_isr: 30},
        "spare-broker": {_reassignment: 6},
        "transactions": {_transaction: 9, _late_transaction: 5, _loading: 1},
        "copier": {_transaction: 12, _late_transaction: 6, _loading: 2},
        "shared-copiers": {_zombie_copier: 40, _rebalance: 9, _late_member: 6},
        "group": {_rebalance: 9, _late_member: 6, _loading: 1},
        "share-group": {_rebalance: 9, _late_member: 9, _loading: 1},
    }
    always = {_sync: 1, _traffic: 2, _catching_up: 1, _reassignment: 1}
    replication = {_diverging_leader: 3, _unanswered_writes: 1.5, _shrinking_isr: 5, _expanding_isr: 3}
    enabled = [always, replication, *(by_feature.get(name, {}) for name in draft.features)]
    aims, weights = zip(*(item for group in enabled for item in group.items()), strict=True)
    (aim,) = draft.rng.choices(aims, weights)
    is_internal = aim in (_diverging_leader, _shrinking_isr, _expanding_isr) and draft.rng.random() < 0.5
    return aim(draft, start, draft.rng.choice((is_internal and draft.coordinated) or draft.partitions))


def draw_quorum_work(draft: Draft, start: Moment) -> Work:
    """Add an aim for several controllers."""
    snapshots = [_snapshot for name in ("snapshots", "large-snapshots") if name in draft.features]
    return draft.rng.choice((_diverging_voter, _lagging_voter, _election, *snapshots, *snapshots))(draft, start, "")


# --- storage ---


def _traffic(draft: Draft, start: Moment, partition: str) -> Work:
    """Send a short burst of records, so that requests overlap with each other and with syncs."""
    producers = [name for name, one in draft.plan.clients.items() if one.produce and not one.is_transactional]
    if len(producers) > 1:  # the requests of one connection do not overlap
        _flush_every_append(draft, start)
    for name in producers:
        burst = {"client": name, "rate": f"{draft.rng.randint(100, 300) // len(producers)}/s"}
        draft.add(start + 100, {"reconfigure": burst}, 200)
    return Work(start + 100, 300, draft.replica(partition), partition)


def _sync(draft: Draft, start: Moment, partition: str) -> Work:
    """Sync every append on a slow disk, and wait for a record that this holds up."""
    _flush_every_append(draft, start)
    latency_ms = draft.rng.randint(200, 800)
    slow = draft.add(start + 100, {"disk-slow": "brokers", "latency": f"{latency_ms}ms"}, 2 * latency_ms)
    # What a broker does only once in a while is then due too.
    draft.add(start + 100, {"clock": "brokers", "bump": "2m"}, 3 * latency_ms)
    return Work(_uncommitted(draft, slow, partition), latency_ms, draft.replica(partition), partition, "recreate")


def _cleaning(draft: Draft, start: Moment, partition: str) -> Work:
    broker = draft.rng.choice(draft.brokers)
    slow = draft.add(start, {"disk-slow": broker, "latency": "100ms"}, 1500)
    return Work(draft.when(slow, f"{broker} in compacting({partition})", 500), 300, broker, partition)


def _move(draft: Draft, start: Moment, partition: str) -> Work:
    broker, directory = draft.rng.choice(draft.brokers), draft.rng.choice(draft.plan.cluster.log_dirs.paths)
    slow = draft.add(start, {"disk-slow": broker, "latency": "100ms"}, 1000)
    draft.add(start, {"move-replica": {"partition": partition, "to": directory}})
    return Work(draft.when(slow, f"moving({partition}).size > 0"), 200, broker, partition)


def _flush_every_append(draft: Draft, start: Moment) -> None:
    draft.add(start, {"config": {"topic": TOPIC, "set": {"flush.messages": 1}}})


# --- replication ---


def _catching_up(draft: Draft, start: Moment, partition: str) -> Work:
    """Keep a broker behind, so that it gets several changes at once."""
    broker, lasts_ms = draft.rng.choice(draft.brokers), draft.rng.uniform(300, 2000)
    late_metadata = {"hold": f"controllers -> {broker}", "apis": ["FollowMetadata"]}
    behind = draft.add(start, draft.rng.choice((late_metadata, {"stop": broker})), lasts_ms)
    return Work(behind, lasts_ms, draft.replica(partition), partition, draft.rng.choice(("trim", "recreate", "strike")))


def _diverging_leader(draft: Draft, start: Moment, partition: str) -> Work:
    """Give a leader records that its successor may lack."""
    held = _hold_followers(draft, start, partition)
    return Work(_uncommitted(draft, held, partition), 600, f"leader({partition})", partition)


def _unanswered_writes(draft: Draft, start: Moment, partition: str) -> Work:
    """Replicate writes whose producers get no response, and will send them again."""
    leader = f"leader({partition})"
    lost = {"lose-reply": leader, "apis": ["Produce"]}
    fault = draft.add(start, draft.rng.choice((lost, {"hold": f"{leader} -> clients"})), 1200)
    return Work(_uncommitted(draft, fault, partition), 500, leader, partition)


def _shrinking_isr(draft: Draft, start: Moment, partition: str) -> Work:
    """Remove followers from the ISR in turn. The first misses committed records, and the second enters the ELR."""
    rng, leader = draft.rng, f"leader({partition})"
    follower = f"one(isr({partition}) - {leader})"
    if rng.random() < 0.4:
        _delay_isr_changes(draft, start, 2500)
    for remaining in (2, 1)[: rng.choice((1, 2, 2))]:
        if rng.random() < 0.6:
            fault, wait_ms = {"stop": follower}, 200
        else:
            fault, wait_ms = {"hold": f"{follower} -> brokers", "apis": ["Fetch"]}, 1.3 * LAG_MS
        away = draft.add(start, fault, wait_ms + rng.uniform(500, 2000))
        start = draft.when(away, f"isr({partition}).size <= {remaining}", wait_ms) + rng.uniform(0, 400)
    return Work(start, 100, leader, partition)


def _expanding_isr(draft: Draft, start: Moment, partition: str) -> Work:
    """Let a follower catch up slowly, and delay the request that adds it to the ISR."""
    rng = draft.rng
    away = draft.add(start, {"stop": f"one(followers({partition}))"}, 500)
    follower = draft.targets_of(away)
    slow = {"slow": f"{follower} -> brokers", "apis": ["Fetch"], "latency": f"{log_uniform(rng, 10, 300):.0f}ms"}
    draft.add(away + 500, slow, 2000)
    _delay_isr_changes(draft, away + 500, 2000)
    return Work(away + REJOIN_MS, 700, rng.choice((follower, f"leader({partition})")), partition)


def _reassignment(draft: Draft, start: Moment, partition: str) -> Work:
    """Move a partition while replication is slow."""
    draft.add(start, {"slow": "brokers -> brokers", "apis": ["Fetch"], "latency": "100ms"}, 1000)
    moving = draft.add(start, {"reassign": {"partition": partition, "to": draft.rng.sample(draft.brokers, 3)}})
    return Work(moving, 400, draft.replica(partition), partition, draft.rng.choice(("reassign", "strike")))


def _hold_followers(draft: Draft, start: Moment, partition: str) -> Moment:
    followers = draft.rng.choice(("followers({})", "followers({})", "one(followers({}))")).format(partition)
    held = {"hold": f"{followers} -> leader({partition})", "apis": ["Fetch"]}
    return draft.add(start, held | {"direction": draft.rng.choice(("forward", "backward"))}, 1800)


def _uncommitted(draft: Draft, start: Moment, partition: str) -> Moment:
    return draft.when(start, f"leo({partition}) > hw({partition})")


def _delay_isr_changes(draft: Draft, start: Moment, lasts_ms: float) -> None:
    request = {"brokers -> controllers": ["AlterPartition"]}
    result = {"controllers -> brokers": ["AlterPartition", "FollowMetadata"]}
    ((link, apis),) = draft.rng.choice((request, request, result)).items()
    slow = {"slow": link, "apis": apis, "latency": f"{draft.rng.randint(100, 800)}ms"}
    draft.add(start, draft.rng.choice((slow, {"hold": link, "apis": ["AlterPartition"]})), lasts_ms)


# --- Raft ---


def _snapshot(draft: Draft, start: Moment, partition: str) -> Work:
    """Change the metadata while a node is away. It then needs a snapshot, which meets a slow disk."""
    away = draft.add(start, {draft.rng.choice(("stop", "isolate")): "one(brokers)" if partition else _STANDBY}, 600)
    node = draft.targets_of(away)
    draft.change_metadata(away, 4, 500)
    slow = draft.add(away + 600, {"disk-slow": node, "latency": "100ms"}, 500)
    if draft.rng.random() < 0.4:
        return Work(slow, 300, "active-controller")
    return Work(slow, 300, node, partition)


def _diverging_voter(draft: Draft, start: Moment, _partition: str) -> Work:
    """Give the active controller entries that no other gets, and wait until it returns to replace them."""
    lasts_ms = draft.rng.uniform(400, 1000)
    alone = draft.add(start, {"drop": "active-controller -> controllers", "apis": ["AppendEntries"]}, lasts_ms)
    deposed = draft.targets_of(alone)
    if draft.rng.random() < 0.7:
        draft.add(alone, {"drop": f"controllers -> {deposed}", "apis": ["AppendEntries"]}, lasts_ms)
    draft.change_metadata(alone, draft.rng.randint(1, 3), 150)
    _disturb_quorum(draft, start)
    return Work(alone + (lasts_ms - 100), 300, draft.rng.choice((deposed, "active-controller")))


def _lagging_voter(draft: Draft, start: Moment, _partition: str) -> Work:
    """Commit entries with the smallest majority. The voter that lacks them must not win the next election."""
    behind = draft.add(start, {"drop": f"active-controller -> {_STANDBY}", "apis": ["AppendEntries"]}, 1000)
    draft.change_metadata(behind, 3, 400)
    _disturb_quorum(draft, start)
    return Work(behind + 200, 400, draft.rng.choice(("active-controller", "controllers")))


def _election(draft: Draft, start: Moment, _partition: str) -> Work:
    """Fail the active controller, and let the others compete."""
    rng = draft.rng
    _disturb_quorum(draft, start)
    draft.change_metadata(start, 2, 100)
    failed = draft.add(start + 100, {draft.controller_strike(): "active-controller"}, rng.uniform(200, 800))
    draft.add(failed + rng.uniform(200, 320), {"expire-timer": "controllers"})
    voting = draft.when(failed, "raft-candidates.size > 0", 400)
    return Work(voting, log_uniform(rng, 5, 300), rng.choice(("one(controllers)", "controllers", "active-controller")))


def _disturb_quorum(draft: Draft, start: Moment) -> None:
    rng, link = draft.rng, "controllers -> controllers"
    late = rng.choice(("RequestVote", "RequestVoteReply", "AppendEntries", "AppendEntriesReply"))
    faults: list[Document] = [
        {"disk-slow": rng.choice(("controllers", "one(controllers)")), "latency": f"{rng.randint(10, 150)}ms"},
        {"slow": link, "latency": f"{rng.randint(5, 40)}ms", "jitter": "20ms"},
        {"slow": "one(controllers) -> controllers", "apis": [late], "latency": f"{rng.randint(100, 700)}ms"},
        {rng.choice(("duplicate", "reorder")): link, "rate": "40%"},
        {"stop": "one(brokers)"},  # entries whose loss would matter
    ]
    for fault in rng.sample(faults, rng.randint(1, 3)):
        draft.add(start, fault, rng.uniform(800, 1800))


# --- coordinators ---


def _loading(draft: Draft, start: Moment, _partition: str) -> Work:
    """Move a coordinator. Its successor loads for a few iterations of the event loop."""
    partition = draft.rng.choice(draft.coordinated)
    successor, *others = draft.rng.sample(draft.brokers, 3)
    preferred = draft.add(start, {"reassign": {"partition": partition, "to": [successor, *others]}})
    draft.add(preferred + 1, {"elect": {"preferred": partition}})
    return Work(draft.when(preferred, f"view({successor}).role({partition}) == leader"), 0, successor, partition)


def _transaction(draft: Draft, start: Moment, partition: str) -> Work:
    """Hold up a transaction's decision or its markers. Its producer often restarts meanwhile."""
    rng = draft.rng
    client = rng.choice(draft.transactional)
    ongoing = draft.when(start, f"txn-state({client}) == Ongoing")
    partition = rng.choice((partition, TRANSACTIONS, *draft.coordinated))
    if rng.random() < 0.5:
        brokers = rng.choice(("brokers", "one(brokers)"))
        held = draft.add(ongoing, {"hold": f"leader({TRANSACTIONS}) -> {brokers}", "apis": ["WriteMarkers"]}, 2500)
        ending = draft.when(held, f"txn-state({client}) != Ongoing", 500)
    else:
        ending = _uncommitted(draft, _hold_followers(draft, ongoing + rng.uniform(0, 500), partition), partition)
    _maybe_kill(draft, ending, client)
    return Work(ending, 300, f"leader({partition})", partition)


def _late_transaction(draft: Draft, start: Moment, partition: str) -> Work:
    """Delay a producer's request until its transaction has timed out, or its next process has begun another."""
    rng = draft.rng
    client = rng.choice(draft.transactional)
    apis = ["Produce", "EndTxn", *(["TxnOffsetCommit"] if draft.plan.clients[client].transact else [])]
    late = _delay_client(draft, draft.when(start, f"txn-state({client}) == Ongoing"), client, apis)
    partition = rng.choice((partition, TRANSACTIONS))
    return Work(late, 1500, f"leader({partition})", partition, rng.choice(("strike", "wait")))


def _rebalance(draft: Draft, start: Moment, partition: str) -> Work:
    """Restart a member, often while its coordinator cannot commit."""
    rng = draft.rng
    member = rng.choice(draft.members)
    partition = rng.choice((partition, OFFSETS, SHARE_STATE)) if draft.plan.clients[member].share_group else OFFSETS
    left = draft.add(start + 400, {rng.choice(("stop", "stop", "kill")): member}, log_uniform(rng, 10, 2500))
    if rng.random() < 0.6:
        _hold_followers(draft, start + rng.uniform(0, 900), partition)
    return Work(left, 900, f"leader({partition})", partition)


def _late_member(draft: Draft, start: Moment, _partition: str) -> Work:
    """Delay a member's request until others may have its partitions."""
    member = draft.rng.choice(draft.members)
    client = draft.plan.clients[member]
    if client.share_group:
        apis = ["ShareFetch", "ShareAcknowledge", "ShareGroupHeartbeat"]
    else:
        commit = "TxnOffsetCommit" if client.transact else "OffsetCommit"
        apis = [commit, commit, "ConsumerGroupHeartbeat" if client.has_member_epochs else "Heartbeat"]
    late = _delay_client(draft, start + 400, member, apis)
    return Work(late, 1500, f"leader({OFFSETS})", OFFSETS, draft.rng.choice(("strike", "wait")))


def _zombie_copier(draft: Draft, start: Moment, _partition: str) -> Work:
    """Freeze a copier past its session timeout, so that another copies the records that it has already fetched."""
    rng = draft.rng
    copier = rng.choice([name for name in draft.members if draft.plan.clients[name].transact])
    # Slow responses keep it between its records and its offsets.
    slow = draft.add(start, {"slow": f"brokers -> {copier}", "apis": ["Produce"], "latency": "100ms"}, 2000)
    writing = draft.when(slow, f"txn-state({copier}) == Ongoing", 500) + rng.choice((0, 0, rng.uniform(0, 300)))
    lasts_ms = CLIENT_TIMEOUT_MS + rng.uniform(500, 2000)
    paused = draft.add(writing, {"pause": copier}, lasts_ms)
    partition, action = rng.choice((OFFSETS, TRANSACTIONS)), rng.choice(("strike", "wait"))
    return Work(paused + (lasts_ms - 300), 600, f"leader({partition})", partition, action)


def _delay_client(draft: Draft, start: Moment, client: str, apis: list[str]) -> Moment:
    """Suspend a client or some of its requests, and return when it is about to time out."""
    rng = draft.rng
    held = {"hold": f"{client} -> brokers", "apis": [rng.choice(apis)]}
    fault = rng.choice((held, held | {"count": 1}, {"pause": client}))
    delayed = draft.add(start, fault, CLIENT_TIMEOUT_MS + rng.uniform(300, 1500))
    if "count" in fault:
        _maybe_kill(draft, delayed + 500, client)
    return delayed + CLIENT_TIMEOUT_MS


def _maybe_kill(draft: Draft, start: Moment, client: str) -> None:
    if draft.rng.random() < 0.5:
        draft.add(start + draft.rng.uniform(0, 300), {"kill": client}, log_uniform(draft.rng, 10, 2000))
