"""A limit does not hold without evidence, and a result claims no cause, remedy or health that the run does not show."""

import asyncio
from dataclasses import replace

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from tests.analysis.outages.outage_runs import SHOP, WORKER, expecting, outage_of, text_of
from tests.scenario.run.result_runs import run
from tests.testing.billing_application import outcome

from fencepost import simulated
from fencepost.analysis.report import harm, terminal_text

pytestmark = pytest.mark.thorough

JOB = "produce: orders, rate: 5/s, transactional-id: job, transaction: 200ms"
TWO_BROKERS = "cluster/topics/orders={replicas: [[b1], [b2]], replication-factor: 1}"
once = simulated(brokers=2, topics={"orders": 2}, seeds=1, profile="fast", config={"offsets.topic.num.partitions": 1})


@pytest.mark.parametrize(
    ("clients", "steps", "condition", "expected"),
    [
        ("p: {produce: orders, rate: 5/s, acks: 0}", "{id: s, at: 1s, isolate: p}", "outage(p) < 2s", "unknown"),
        (f"p: {{{JOB}}}, successor: {{{JOB}, starts: 2s}}", "", "outage(p) < 2s", "unknown"),
        (f"p: {{{JOB}, starts: 1s}}", "{id: s, at: 500ms, isolate: p, for: 4s}", "latency(p, max) < 2s", "violated"),
        (
            "p: {produce: orders, rate: 5/s}",
            "{id: s, at: 1s, isolate: p}, {id: k, at: 5s, kill: p}",
            "latency(p, max) < 2s",
            "violated",
        ),
        (
            f"p: {{{JOB.replace('200ms', '2s')}}}, r: {{consume: orders, config: {{isolation.level: read_committed}}}}",
            "{id: s, at: 2s, pause: r, for: 3s}",
            "outage(r) < 2s",
            "violated",
        ),
    ],
)
def test_limit_does_not_hold_for_a_client_without_service(clients, steps, condition, expected):
    assert run(f"clients: {{{clients}}}\nsteps: [{steps}]" + expecting(condition)).checks[0].outcome == expected


def test_member_that_joins_a_working_group_is_not_excused_as_a_first_join():
    member = "consume: orders, group: g, config: {group.protocol: consumer}"
    text = SHOP + f"  a: {{{member}}}\n  b: {{{member}, starts: 3s}}"
    result = run(text, TWO_BROKERS, "cluster/profile=kafka", "duration=12s")
    event, *_ = result.events_of(outage_of(result, "g"))
    assert event.text.startswith("b gets orders-1 only with its next heartbeat")


def test_outage_lists_only_the_steps_that_were_active_during_it():
    text = """  r: {consume: orders}
steps: [{id: other, at: 1s, slow: r -> b1, latency: 5ms, for: 500ms},
  {id: s, at: 2s, hold: r -> b2, apis: [Fetch], for: 3s}]"""
    events = outage_of(run(SHOP + text, TWO_BROKERS), "r").events
    assert [one.text for one in events if one.kind == "fault"] == ["step s: hold r → b2 apis=Fetch"]


def test_step_between_the_last_rejection_and_the_next_send_ended_the_outage():
    text = SHOP + "steps: [{id: fix, at: 3500ms, config: {topic: orders, set: {max.message.bytes: 9000}}}]"
    settings = "clients/shop/size=2KB", "clients/shop/rate=1/s", "cluster/topics/orders/config={max.message.bytes: 900}"
    assert outage_of(run(text, *settings), "shop").until == "until step fix"


def test_failover_is_not_credited_to_the_restart_of_the_old_leader():
    text = SHOP + "steps: [{id: s, at: 1s, kill: leader(orders-0), for: 1500ms}]"
    assert outage_of(run(text, "cluster/config/broker.session.timeout.ms=3000"), "shop").ended == "itself"


def test_unclean_election_follows_the_start_of_the_new_leader():
    text = "steps: [{id: a, at: 500ms, kill: b2, for: 5s}, {id: b, at: 4500ms, kill: b1}]"
    topic = "{replicas: [[b1, b2]], replication-factor: 2, config: {unclean.leader.election.enable: true}}"
    result = run(text, f"cluster/topics/orders={topic}", "cluster/config/broker.session.timeout.ms=3000", "duration=9s")
    assert next(one for one in result.outages if one.problem == "unreadable").until.endswith("step a ended")


def test_group_that_waits_for_a_killed_member_shows_its_session_timeout():
    text = SHOP + WORKER + "steps: [{id: s, at: 2s, kill: worker, for: 1s}]"
    result = run(text, "clients/worker/config/session.timeout.ms=6000", "duration=12s")
    assert outage_of(result, "billing").until.endswith(" s after step s ended")
    assert "the session of worker to expire, before it reassigns orders-0 (session.timeout.ms=6000)" in text_of(result)


@pytest.mark.extended
def test_added_partition_without_an_owner_has_a_cause_and_waits_for_new_metadata():
    steps = "steps: [{id: s, at: 2s, add-partitions: {topic: orders, total: 2}}, {id: r, at: 3s, restart: shop}]"
    result = run(SHOP + WORKER + steps + expecting("outage(worker) < 1m"))
    assert (outage_of(result, "billing").ended, result.checks[0].outcome) == ("itself", "violated")
    assert "add-partitions" in text_of(result)
    assert "No member of billing is assigned orders-1" in text_of(result)


def test_copier_waits_for_the_partition_that_it_writes():
    text = SHOP + "  copy: {transact: orders, to: copies}\nsteps: [{id: s, at: 2s, stop: b3, for: 32s}]"
    result = run(text, "cluster/topics/copies={replicas: [[b3]]}", "duration=36s")
    writing = next(outage for outage in result.outages if outage.kind == "producer")
    assert writing.duration_s > 31  # past its call's timeout
    assert "copies-0" in writing.waited_for


@pytest.mark.parametrize("step", ["revoke: {user: worker, group: billing}", "isolate: shop, for: 3s"])
def test_group_that_is_rejected_or_gets_no_input_is_not_called_unaffected(step):
    result = run(SHOP + WORKER + f"steps: [{{id: s, at: 2s, {step}}}]", "cluster/security=sasl")
    assert next(client for client in result.clients if client.name == "billing").is_affected


def test_clients_share_a_row_only_if_their_lanes_look_alike():
    text = "clients: {a: {produce: orders, rate: 20/s}, b: {produce: orders, rate: 20/s}}\nsteps: "
    together = run(text + "[{id: s, at: 1s, isolate: clients, for: 3s}]")
    apart = run(text + "[{id: s, at: 1s, isolate: a, for: 3s}]")
    assert ["a writes" in text_of(result) for result in (together, apart)] == [False, True]


def test_records_that_a_share_group_archived_lead_the_result():
    result = run(SHOP + "  w: {consume: orders, share-group: jobs, release: 80%}")
    assert harm.summary(result)[0] == f"Group jobs gave up {result.groups[0].archived} records at the delivery limit."


def test_ordinary_loss_fits_on_a_screen_with_its_report_and_closing_line():
    text = """steps:
  - {id: lag, at: 1s, hold: leader(orders-0) -> followers(orders-0), for: 1s}
  - {id: crash, at: 1500ms, kill: leader(orders-0), for: 3s}"""
    result = run(SHOP + text + expecting("no-lost-acks"), "clients/shop/acks=1")
    result = replace(result, replay="fencepost run")
    assert result.lost and len(terminal_text(result).splitlines()) <= 28
    assert "shop sends it" in terminal_text(result, verbose=True)


@pytest.mark.parametrize("is_started", [False, True])
@pytest.mark.parametrize("value", ["outage(shop)", "latency(shop, max)"])
def test_own_producer_that_was_cut_off_exceeds_its_limit(value, is_started):
    @once
    async def test(sim, limit):
        producer = AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop")
        if is_started:
            await producer.start()
        await sim.drop("clients -> brokers", for_="4s")
        if not is_started:
            await producer.start()
        await producer.send_and_wait("orders", b"tea")
        await producer.stop()
        sim.check(f"{value} < {limit}")

    assert outcome(test, limit="2s").startswith("CheckFailed")
    assert outcome(test, limit="10s") == "passed"


@pytest.mark.parametrize(("group", "expected"), [(None, "Inconclusive"), ("billing", "CheckFailed")])
def test_own_consumer_that_never_reads_one_partition_does_not_pass(group, expected):
    @once
    async def test(sim):
        options = {"client_id": "reader", "group_id": group, "auto_offset_reset": "earliest"}
        async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **options) as consumer:
            await consumer.getmany(timeout_ms=1000)
            if group:
                await sim.add_partitions(topic="orders", total=3)
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer:
                for partition in (0, 2 if group else 1):
                    await producer.send_and_wait("orders", b"tea", partition=partition)
            await consumer.getone(TopicPartition("orders", 0))
            await asyncio.sleep(4)
        sim.check("outage(reader) < 2s")

    assert outcome(test).startswith(expected)
