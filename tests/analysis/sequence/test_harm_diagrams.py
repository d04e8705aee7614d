"""Without a selection, a diagram shows the worst harm, the fault in its way, and what was awaited."""

import re
from random import Random

import pytest
from tests.analysis.sequence.runs import LOSS, conversation_of, diagram_of, messages_of, scenario, without_result

from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.query import Query
from fencepost.analysis.sequence.stored_names import StoredNames
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed, RecordSent
from fencepost.base.trace.selection import select

pytestmark = pytest.mark.thorough

UNRELATED = "{id: early, at: 100ms, slow: b2 -> b3, latency: 1ms, for: 100ms}"
CUT = "{id: cause, at: 900ms, drop: b1 -> brokers}"


def producer(settings=""):
    return f"p1: {{produce: orders, rate: 4/s, {settings}}}"


@pytest.mark.extended_except(r"\[(?!failed)")
@pytest.mark.parametrize(
    ("steps", "clients", "title", "row"),
    [
        (
            CUT,
            producer(),
            "after b2 and b3 have left the ISR",
            "s: The commit waits for b2 and b3",
        ),
        (
            f"{CUT}, {{id: crash, at: 1100ms, kill: b1}}",
            producer(),
            "b2 stores the producer's retry at offset 4",
            "s: b1 stays the leader of orders-0 until",
        ),
        (
            "{id: cause, at: 1s, lose-reply: b1, apis: [Produce], count: 1}",
            producer("config: {enable.idempotence: false, compression.type: gzip}"),
            "retry too, at offset 5",
            "stored at offset 4 (dropped by cause)",
        ),
        ("{id: cause, at: 1s, power-off: b1}", producer("acks: 0"), "No append of p1-000004", "acks=0 (dropped by"),
        (
            "{id: cause, at: 900ms, config: {topic: orders, set: {max.message.bytes: 100}}}",
            producer("size: 1KB"),
            "The send fails: RecordTooLargeException",
            "MESSAGE_TOO_LARGE",
        ),
        (
            "{id: cause, at: 900ms, pause: r1, for: 2s}",
            f"{producer()}, r1: {{consume: orders}}",
            "r1 processes orders-0@4 after 1.9 s",
            "1.9 s: The record waits for r1 to run again",
        ),
        (
            "{id: cause, at: 900ms, hold: b1 -> p1}",
            producer("size: 10KB, config: {buffer.memory: 32768, max.block.ms: 200}"),
            "BufferExhaustedException",
            "p1 cannot reach b1",
        ),
        ("{id: cause, at: 1s, kill: brokers}", "", "had no reachable leader", "no other replica is eligible"),
    ],
    ids=["waited", "retried", "duplicated", "dropped", "failed", "read-late", "full-buffer", "no-clients"],
)
def test_diagram_begins_at_the_fault_and_shows_the_harm(steps, clients, title, row):
    diagram = diagram_of(scenario(f"{UNRELATED}, {steps}", clients), "")
    assert title in diagram.title
    assert "another record" not in diagram.title
    assert next(diagram.rows()).event.event.step == "cause"
    assert any(row in drawn.text for drawn in diagram.rows())
    trace, accounts = diagram.conversation.trace, diagram.conversation.accounts
    without_messages = Conversation(trace, StoredNames.of((), trace), has_fields=False, accounts=accounts)
    assert draw(without_messages, Query()).title == diagram.title


def test_write_that_waited_for_the_isr_to_shrink_says_so():
    title = diagram_of(scenario("{id: cause, at: 900ms, pause: followers(orders-0)}"), "record=orders-0@4").title
    assert "after b2 and b3 have left the ISR. p1 gets the acknowledgement after" in title


def test_run_without_a_result_shows_its_lost_record():
    assert draw(without_result(LOSS), Query()).query == Query("record", "orders-0@3")


def test_retries_are_folded_only_where_they_are_drawn():
    steps = "{id: cause, at: 900ms, fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS, for: 2s}"
    diagram = diagram_of(scenario(steps), "record=orders-0@4")
    assert sum(message.api == "Produce" for message in messages_of(diagram)) > 6
    drawn = [row.message.is_response for row in diagram.rows() if row.message and row.message.api == "Produce"]
    assert drawn == [False, True, False, True]


def generated(seed):
    """Return a scenario with random faults."""
    rng = Random(seed)
    faults = ["kill: b1", "power-off: brokers", "pause: b1", "isolate: b1", "drop: b1 -> brokers", "kill: b2"]
    faults += ["hold: b1 -> p1", "lose-reply: brokers, apis: [Produce]", "slow: brokers -> b1, latency: 300ms"]
    steps = [
        f"{{id: f{number}, at: {rng.randint(300, 1500)}ms, for: {rng.randint(300, 2000)}ms, optional: true, {fault}}}"
        for number, fault in enumerate([rng.choice(faults[:3]), rng.choice(faults[3:])])
    ]
    acks, idempotence = rng.choice([("1", "false"), ("all", "false"), ("all", "true")])
    config = f"enable.idempotence: {idempotence}, request.timeout.ms: 1000"
    return scenario(", ".join(steps), producer(f"count: 8, acks: {acks}, config: {{{config}}}"))


@pytest.mark.extended_except(r"\[[12]\]")
@pytest.mark.soak_except(r"\b[0-5]\b")
@pytest.mark.parametrize("seed", range(60))
def test_titles_agree_with_the_histories_of_the_clients(seed):
    text = generated(seed)
    trace = conversation_of(text).trace
    sent_us = {one.event.value: one.time_us for one in select(trace, RecordSent) if one.node == "p1"}
    acknowledged = {one.event.value: one for one in select(trace, RecordAcknowledged)}
    final = {one.event.offset: one.event.value for one in select(trace, RecordConsumed) if one.event.topic == "orders"}
    offsets = [offset for offset, value in final.items() if value in sent_us]
    assert diagram_of(text, "").title
    for offset in offsets:
        diagram = diagram_of(text, f"record=orders-0@{offset}")
        title = diagram.title
        named = [
            row.event.event.value for row in diagram.all_rows() if row.event and row.event.event.kind == "RecordSent"
        ]
        value = named[0] if named else final[offset]
        assert (f"another record at offset {offset}." in title) == (value != final[offset]), title
        waited_s = (acknowledged[value].time_us - sent_us[value]) / 1e6
        stated = re.findall(r"gets the acknowledgement after (.* s)\.", title)
        assert stated == ([duration_text(waited_s)] if waited_s >= 0.1 else []), title
        copies = list(final.values()).count(value)
        if copies == 0:
            assert re.search("without it|no longer has it|has replaced it", title)
        assert (copies > 1) == bool(re.search(r"retry too, at offset \d+\.|keeps \d+ copies", title)), title


def test_restarted_broker_that_leads_nothing_does_not_wait_for_followers():
    text = scenario(f"{CUT}, {{id: crash, at: 1100ms, kill: b1, for: 100ms}}").replace("  profile: fast\n", "")
    rows = "\n".join(row.text for row in diagram_of(text, "harm").rows() if row.at_s >= 1.2)
    assert "b1 cannot register again until" in rows
    assert "waits for b2" not in rows
