"""Fault schedules for producers. Their results must not depend on the speed of the machine."""

from itertools import groupby

from harness import register

from fencepost.base.trace.clients import ProduceCompleted, RequestFailed
from fencepost.base.trace.events import RecordConsumed

TRANSACTIONAL = "transactional.id=job linger.ms=60000"
_WHILE_STARTING = {
    "COORDINATOR_NOT_AVAILABLE",
    "COORDINATOR_LOAD_IN_PROGRESS",
    "NOT_COORDINATOR",
    "CONCURRENT_TRANSACTIONS",
}
_CONFIG = {
    "offsets.topic.num.partitions": 1,
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 200,
    "group.initial.rebalance.delay.ms": 0,
}


def summarize(requests, events):
    """Return each client's requests and batches in order, its other errors, and what a final reader saw."""
    requests = sorted((one for one in requests if one[1] != "FIND_COORDINATOR"), key=lambda one: one[0])
    batches = [_batch(event) for event in events if isinstance(event, ProduceCompleted)]
    sections = {
        "requests": [f"{client} {api} v{version}" for client, api, version in requests],
        "batches": sorted(batches, key=lambda line: line.split()[:2]),  # the order between partitions is not defined
        "other errors": [
            f"{event.client} {event.api} {event.error}"
            for event in events
            if isinstance(event, RequestFailed) and event.api != "Produce"
            if event.injected or event.error not in _WHILE_STARTING
        ],
        "committed records": sorted(
            f"{event.partition}@{event.offset} {event.value.rstrip('.')}"
            for event in events
            if isinstance(event, RecordConsumed) and event.final
        ),
    }
    # The number of retries varies.
    return {title: [line for line, _ in groupby(lines)] for title, lines in sections.items()}


def _batch(event):
    identity = f" epoch {event.producer_epoch} sequence {event.base_sequence}" if event.producer_id >= 0 else ""
    outcome = f"offset {event.base_offset}" if event.error == "NONE" else event.error
    notes = " duplicate" * event.duplicate + " no-response" * (not event.responded)
    batch = f"{event.topic}-{event.partition} acks {event.acks}{identity} count {event.count}"
    return f"{event.client} {batch}: {outcome}{notes}"


def schedule(suffix="", **cluster):
    return lambda play: register(play, suffix, {"topics": {"orders": {}}, "config": _CONFIG, **cluster}, summarize)


def in_both_transaction_versions(play):
    for version in (1, 2):
        schedule(f"-v{version}", features={"transaction.version": version})(play)
    return play


@schedule(topics={"orders": {"partitions": 7}})
async def partitioning(lab, app):
    await app("producer p linger.ms=60000 compression.type=gzip")
    await app(*(f"send p {key} {key}" for key in ("a", "bo", "cat", "dave", "alice", "customer-1234", "a")), "flush p")
    await app("producer q acks=0", "send q 0 unconfirmed", "flush q", "close q")
    await lab.wait("hw(orders-0) > 0")


@schedule()
async def lost_response(lab, app):
    for name, configs in (("idempotent", ""), ("plain", " enable.idempotence=false"), ("once", " retries=0")):
        await app(f"producer {name}{configs}", f"send {name} 0 first", f"flush {name}")
        async with lab.fault("lose-reply", "b1", apis=["Produce"], count=1):
            await app(f"send {name} 0 second", f"flush {name}")


@schedule()
async def error_with_requests_in_flight(lab, app):
    for name, configs in (("idempotent", ""), ("plain", " enable.idempotence=false")):
        await app(f"producer {name} batch.size=1{configs}", f"send {name} 0 warm", f"flush {name}")
        async with (
            lab.fault("slow", f"{name} -> b1", client_ids=[name], apis=["Produce"], latency="1s", count=1),
            lab.fault("fail", "b1", apis=["Produce"], error="NOT_ENOUGH_REPLICAS", count=1),
        ):
            await app(*(f"send {name} 0 {value} 100" for value in "abc"), f"flush {name}")  # three batches


@schedule()
async def epoch_bumps(lab, app):
    await app("producer p", "send p 0 first", "flush p")
    for error in ("OUT_OF_ORDER_SEQUENCE_NUMBER", "INVALID_RECORD", "TOPIC_AUTHORIZATION_FAILED"):
        async with lab.fault("fail", "b1", apis=["Produce"], error=error, count=1):
            await app(f"send p 0 {error.lower()}", "flush p", "send p 0 next", "flush p")
    async with lab.fault("fail", "b1", apis=["Produce"], error="CLUSTER_AUTHORIZATION_FAILED", count=1):
        await app("send p 0 fatal", "flush p")
    await lab.sleep("200ms")  # Java completes the record just before it changes its state
    await app("send p 0 too-late")


@schedule()
async def delivery_timeout(lab, app):
    backoff = "retry.backoff.ms=60000 retry.backoff.max.ms=60000"
    await app(f"producer p request.timeout.ms=2000 delivery.timeout.ms=3000 {backoff}", "send p 0 first", "flush p")
    async with lab.fault("fail", "b1", apis=["Produce"], error="NOT_ENOUGH_REPLICAS"):
        await app("send p 0 expires", "flush p")
    await app("send p 0 next", "flush p")


@schedule(topics={"orders": {"config": {"max.message.bytes": 1000}}})
async def size_limits(lab, app):
    await app("producer p linger.ms=60000 max.request.size=5000 max.in.flight.requests.per.connection=1")
    await app("send p 0 over-request-size 5000", "send p 0 over-topic-limit 1000", "flush p")
    await app(*(f"send p 0 split-{number} 400" for number in range(4)), "flush p")
    await app("producer q buffer.memory=1000 batch.size=500 max.block.ms=2000", "send q 0 warm", "flush q")
    async with lab.fault("hold", "q -> b1", client_ids=["q"], apis=["Produce"]):
        await app("send q 0 a 400", "send q 0 b 400", "send q 0 no-room 400")
    await app("flush q", "send q 1 no-such-partition")


@schedule(brokers=2, topics={"orders": {"replicas": [["b1", "b2"]]}})
async def leader_moves(lab, app):
    await app("producer p", "send p 0 first", "flush p")
    await lab.do("reassign", {"partition": "orders-0", "to": ["b2", "b1"]})
    await lab.do("elect", {"preferred": "orders-0"})
    await lab.wait("view(b1).leader(orders-0) == b2")
    await lab.wait("view(b2).leader(orders-0) == b2")
    await app("send p 0 second", "flush p")


@in_both_transaction_versions
async def transactions(lab, app):
    await app(f"producer p {TRANSACTIONAL}", "begin p", "init p")
    await app("begin p", "send p 0 committed", "flush p", "send-offset p billing 1", "commit p")
    await app("begin p", "send p 0 aborted", "flush p", "send p 0 never-sent", "abort p", "flush p")
    await app("begin p", "commit p", "commit p")
    await app("begin p", "send p 0 left-open", "close p")


@in_both_transaction_versions
async def failed_record_in_transaction(lab, app):
    await app(f"producer p {TRANSACTIONAL}", "init p", "begin p", "send p 0 aborted", "flush p")
    async with lab.fault("fail", "b1", apis=["Produce"], error="INVALID_RECORD", count=1):
        await app("send p 0 rejected", "flush p")
    await lab.sleep("200ms")
    await app("send p 0 too-late", "commit p", "abort p", "begin p", "send p 0 next", "commit p", "flush p")


@in_both_transaction_versions
async def fenced_producer(lab, app):
    await app(f"producer old {TRANSACTIONAL}", "init old", "begin old", "send old 0 aborted", "flush old")
    await app(f"producer new {TRANSACTIONAL}", "init new", "begin new", "send new 0 kept", "commit new", "flush new")
    await app("send old 0 zombie", "flush old")
    await lab.sleep("200ms")
    await app("commit old", "abort old", "begin old")


@in_both_transaction_versions
async def transaction_timeout(lab, app):
    await app(
        f"producer p {TRANSACTIONAL} transaction.timeout.ms=3000", "init p", "begin p", "send p 0 slow", "flush p"
    )
    await lab.wait("txn-state(job) == CompleteAbort")
    await app("send p 0 late", "flush p")
    await lab.sleep("200ms")
    await app("commit p", "abort p", "begin p", "send p 0 next", "commit p", "flush p")


@schedule()
async def commit_is_retried(lab, app):
    await app(f"producer p {TRANSACTIONAL} max.block.ms=5000", "init p", "begin p", "send p 0 a", "flush p")
    async with lab.fault("lose-reply", "b1", apis=["EndTxn"], count=1):
        await app("commit p")
    await app("begin p", "send p 0 b", "flush p")
    async with lab.fault("fail", "b1", apis=["EndTxn"], error="NOT_COORDINATOR"):
        await app("commit p", "abort p", "begin p")
    await app("commit p")
