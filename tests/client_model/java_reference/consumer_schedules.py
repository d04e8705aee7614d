"""Fault schedules for consumers. Their results must not depend on the speed of the machine."""

from drivers import SASL
from harness import register

from fencepost.base.trace.clients import RequestFailed

# Whether a client gets these errors depends on timing.
_TRANSIENT = {
    "COORDINATOR_LOAD_IN_PROGRESS",
    "COORDINATOR_NOT_AVAILABLE",
    "FENCED_LEADER_EPOCH",
    "NOT_COORDINATOR",
    "NOT_LEADER_OR_FOLLOWER",
    "REBALANCE_IN_PROGRESS",
    "UNKNOWN_LEADER_EPOCH",
}
_CONFIG = {
    "group.initial.rebalance.delay.ms": 0,
    "group.share.auto.offset.reset": "earliest",
    "group.share.delivery.count.limit": 2,
    "offsets.topic.num.partitions": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 1,
}
MANUAL = "group.id=g auto.offset.reset=earliest enable.auto.commit=false"
AUTOMATIC = "group.id=g auto.offset.reset=earliest auto.commit.interval.ms=600000"
CLASSIC = "heartbeat.interval.ms=200"
_PACKAGE = "org.apache.kafka.clients.consumer"
PROTOCOLS = {
    "eager": CLASSIC,
    "cooperative": f"{CLASSIC} partition.assignment.strategy={_PACKAGE}.CooperativeStickyAssignor",
    "kip-848": "group.protocol=consumer",
}


def summarize(requests, events):
    """Return the APIs that each client used, and the errors that it got. Their order and number depend on timing."""
    failures = (event for event in events if isinstance(event, RequestFailed))
    errors = {f"{one.client} {one.api} {one.error}" for one in failures if one.injected or one.error not in _TRANSIENT}
    apis = {f"{client} {api}" for client, api, _ in requests if api != "PRODUCE"}
    return {"requests": sorted(apis), "errors": sorted(errors)}


def schedule(*protocols, brokers=1, records=4, **topic):
    """Register `async def play(lab, app)`, or `play(lab, app, configs)` once for each group protocol."""
    topics = {"orders": {**topic, **({"records": records} if records else {})}}
    cluster = {"brokers": brokers, "profile": "fast", "config": _CONFIG, "topics": topics}

    def register_all(play):
        for protocol in protocols:
            register(play, f"-{protocol}", cluster, summarize, configs=PROTOCOLS[protocol])
        return play if protocols else register(play, "", cluster, summarize)

    return register_all


@schedule()
async def positions_and_errors(lab, app):
    await app("consumer a", "read a 1", "assign a", "position a", "seek a 2", "read a 2")
    await app("consumer b auto.offset.reset=none", "assign b", "read b 1", "seek b 50", "read b 1")
    await app("consumer c auto.offset.reset=earliest", "assign c", "seek c 50", "read c 4", "close c")
    for name, error in (("d", "NOT_LEADER_OR_FOLLOWER"), ("e", "TOPIC_AUTHORIZATION_FAILED"), ("f", "CORRUPT_MESSAGE")):
        async with lab.fault("fail", "b1", apis=["Fetch"], clients=[name], error=error, count=1):
            await app(f"consumer {name}", f"assign {name}", f"seek {name} 0", f"read {name} 4")


@schedule(*PROTOCOLS, partitions=4, records=0)
async def rebalance(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs}", "subscribe a", "settle 4 a")
    await app(f"consumer b {MANUAL} {configs}", "subscribe b", "settle 2 a b", "close b", "settle 4 a", "close a")


@schedule("kip-848", partitions=2)
async def revocation_in_a_batch(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs}", "subscribe a no-listener", "read a 4")
    await app(f"consumer b {MANUAL} {configs}", "subscribe b no-listener", "read b 2", "owned a")


@schedule("kip-848", partitions=2)
async def auto_commit_delays_revocation(lab, app, configs):
    automatic = f"{AUTOMATIC} {configs}"
    await app(f"consumer a {automatic}", "subscribe a no-listener", "read a 4")
    await app(f"consumer b {automatic}", "subscribe b no-listener", "owned b", "owned a", "owned b", "committed b")


@schedule(*PROTOCOLS, partitions=2)
async def listener_commits_on_revocation(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs}", "subscribe a commit", "read a 4", "settle 2 a")
    await app(f"consumer b {MANUAL} {configs}", "subscribe b", "owned b", "committed a", "settle 1 a b", "committed a")
    await app("owned b")  # it has time to start fetching


async def _hand_over_poll_by_poll(app, configs, listener):
    """Show how many polls a member with buffered records takes to release a partition."""
    await app(f"consumer a {configs} max.poll.records=1", f"subscribe a {listener}", "read a 1")
    await app(f"consumer b {configs}", "subscribe b no-listener", "owned b")
    await app("poll a", "owned b", "poll a", "owned b")


@schedule("kip-848", partitions=2, records=8)
async def backlog_with_a_listener(lab, app, configs):
    await _hand_over_poll_by_poll(app, f"{MANUAL} {configs}", "commit")


@schedule("kip-848", partitions=2, records=8)
async def backlog_with_auto_commit(lab, app, configs):
    await _hand_over_poll_by_poll(app, f"{AUTOMATIC} {configs}", "no-listener")


@schedule("kip-848")
async def late_poll_without_listener(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs} max.poll.interval.ms=2000", "subscribe a no-listener", "read a 4")
    await lab.wait("group-state(g) == Empty")
    await app("commit a", "committed a", "read a 4")


@schedule()
async def login_that_hangs(lab, app):
    timeouts = "socket.connection.setup.timeout.ms=500 default.api.timeout.ms=3000"
    async with lab.fault("pause", "b1"):
        for name, configs in (("sasl", f"{timeouts} {SASL}"), ("plain", timeouts)):
            await app(f"consumer {name} {configs}", f"assign {name}", f"position {name}")
            await app(f"disconnected {name}", f"close {name}")


@schedule("eager", "kip-848")
async def commit_errors(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs}", "subscribe a", "read a 4", "committed a")
    for error in ("NOT_COORDINATOR", "GROUP_AUTHORIZATION_FAILED", "UNKNOWN_SERVER_ERROR", "UNKNOWN_MEMBER_ID"):
        async with lab.fault("fail", "b1", apis=["OffsetCommit"], error=error, count=1):
            await app("commit a")
    await app("commit a", "committed a")


@schedule("eager", "kip-848")
async def late_poll(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs} max.poll.interval.ms=2000", "subscribe a", "read a 4", "settle 1 a")
    await lab.wait("group-state(g) == Empty")
    await app("commit a", "committed a", "settle 1 a", "position a")


@schedule()
async def auto_commit_on_close(lab, app):
    await app("consumer a group.id=g auto.offset.reset=earliest max.poll.records=3", "subscribe a", "read a 3")
    await app("close a", "consumer b group.id=g", "subscribe b", "read b 1", "committed b")


@schedule()
async def share_acknowledgements(lab, app):
    await app("share a group.id=g share.acknowledgement.mode=explicit", "read a 4", "read a 1")
    await app("acknowledge a accept release reject release", "commit a", "read a 2")
    await app("acknowledge a release", "commit a", "close a")
    await lab.do("produce", {"topic": "orders", "count": 1})
    await app("share b group.id=g", "read b 1", "acknowledge b accept", "close b", "share c group.id=g", "read c 1")
    async with lab.fault("fail", "b1", apis=["ShareAcknowledge"], error="INVALID_RECORD_STATE", count=1):
        await app("commit c")


async def wait_for_full_isr(lab, *partitions):
    for partition in partitions:
        await lab.wait(f"isr({partition}).size == 3")


@schedule("eager", "kip-848", brokers=3, replicas=[["b1", "b2", "b3"]])
async def leader_and_coordinator_crash(lab, app, configs):
    await app(f"consumer a {MANUAL} {configs}", "subscribe a", "read a 4", "settle 1 a", "commit a")
    for victim in ("leader(orders-0)", "coordinator(group:g)"):
        await wait_for_full_isr(lab, "orders-0", "__consumer_offsets-0")
        async with lab.fault("kill", victim):
            await lab.do("produce", {"topic": "orders", "count": 2})
            await app("read a 2", "commit a", "committed a")
    await app("position a", "close a")


@schedule(brokers=3, replicas=[["b1", "b2", "b3"]])
async def share_leader_crash(lab, app):
    await app("share a group.id=g", "read a 4", "commit a")
    await lab.do("produce", {"topic": "orders", "count": 1})
    await app("read a 1")
    await wait_for_full_isr(lab, "orders-0", "__consumer_offsets-0", "__share_group_state-0")
    async with lab.fault("kill", "b1"):
        await app("read a 1", "commit a")


@schedule(brokers=2, replicas=[["b1", "b2"]], config={"unclean.leader.election.enable": True})
async def truncation_after_a_crash(lab, app):
    async with lab.fault("kill", "b2"):
        await lab.wait("isr(orders-0).size == 1")
        await lab.do("produce", {"topic": "orders", "count": 2})
        for name, reset in (("a", "latest"), ("b", "none")):
            await app(
                f"consumer {name} auto.offset.reset={reset}", f"assign {name}", f"seek {name} 0", f"read {name} 6"
            )
        await lab.do("kill", "b1")
    await lab.wait("view(b2).leader(orders-0) == b2")
    await lab.do("produce", {"topic": "orders", "count": 3})
    await app("read a 3", "read b 3")
