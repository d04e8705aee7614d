"""Which messages and state changes each selection shows."""

import pytest
from tests.analysis.sequence import runs
from tests.analysis.sequence.runs import (
    CALM,
    ELECTION,
    GROUPS,
    LOSS,
    conversation_of,
    diagram_of,
    events_of,
    messages_of,
    scenario,
    without_result,
)

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.exports import row_json
from fencepost.analysis.sequence.query import Query, QueryError, parse_query
from fencepost.protocol.capture.message import errors_in
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.output.capture import MessageStore, capture_run


@pytest.mark.parametrize("offset", range(0, 12, 3))
def test_acks_all_record_is_acknowledged_after_both_followers_fetch_again(offset):
    diagram = diagram_of(CALM, f"record=orders-0@{offset}")
    runs.assert_replicated_before_response(
        [row_json(row, diagram.conversation) for row in diagram.rows() if row.message]
    )


@pytest.mark.thorough
def test_lost_record_is_the_default_and_shows_both_records_of_its_offset():
    diagram = diagram_of(LOSS, "")
    assert diagram.episode.selection == Query("record", "orders-0@3")
    messages = messages_of(diagram)
    assert [one.target for one in messages if one.api == "Produce" and not one.is_response] == ["b1", "b2"]
    assert {(one.target, one.fault) for one in messages if one.outcome == "held"} == {("b2", "lag"), ("b3", "lag")}
    assert ("b1", "LogTruncated") in events_of(diagram)


@pytest.mark.thorough
def test_failover_runs_from_the_last_heartbeat_to_the_first_write_and_the_truncation():
    diagram = diagram_of(LOSS, "failover=orders-0")
    first, *others = messages_of(diagram)
    assert (first.api, first.source) == ("BrokerHeartbeat", "b1")
    assert any(one.api == "Fetch" and one.fields["partitions"][0].get("diverging") for one in others)
    assert {("b2", "BatchAppended"), ("b1", "LogTruncated")} <= set(events_of(diagram))


@pytest.mark.thorough
def test_election_is_the_first_after_the_fault_and_links_each_vote_to_its_request():
    diagram = draw(without_result(ELECTION), Query())
    assert diagram.query == Query("election")
    votes = {one.id: one for one in messages_of(diagram) if one.api == "RequestVote"}
    granted = [one for one in votes.values() if one.field("granted")]
    assert [votes[one.request_id].fields["pre_vote"] for one in granted] == [True, False]
    assert next(diagram.rows()).event.event.step == "crash"
    assert messages_of(diagram_of(ELECTION, f"election={granted[-1].fields['term']}")) == messages_of(diagram)
    assert all(row.at_s < 0 for row in diagram_of(ELECTION, "election from=-60s").rows())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("query", "apis", "clients"),
    [
        ("group=billing", {"JoinGroup", "SyncGroup"}, {"w1", "w2"}),
        ("group=modern", {"ConsumerGroupHeartbeat"}, {"k1"}),
        ("group=jobs", {"ShareGroupHeartbeat"}, {"s1"}),
        ("transaction=shop", {"Produce", "EndTxn", "WriteMarkers"}, {"t1"}),
    ],
)
def test_rebalance_or_transaction_has_only_its_own_clients(query, apis, clients):
    messages = messages_of(diagram_of(GROUPS, query))
    assert apis <= {one.api for one in messages if one.is_response and not errors_in(one.fields)}
    assert {one.source for one in messages} - {"b1", "b2", "b3"} == clients


@pytest.mark.thorough
def test_every_message_has_fields_and_every_response_refers_to_its_request():
    messages = {one.id: one for one in messages_of(diagram_of(GROUPS, "all from=-60s"))}
    for message in messages.values():
        assert message.fields or message.api == "Handshake"
        if message.is_response:
            request = messages[message.request_id]
            assert (request.api, request.source, request.target) == (message.api, message.target, message.source)
            assert request.time_us <= message.sent_us < message.time_us


@pytest.mark.thorough
@pytest.mark.extended_except("expected[0145]")
@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ("drop: b2 -> b1", ("Fetch", False, "dropped")),
        ("hold: b1 -> p1", ("Produce", True, "held")),
        ("hold: p1 -> b1, apis: [Produce]", ("Produce", False, "held")),
        ("hold: b1 -> p1, apis: [Produce]", ("Produce", True, "held")),
        ("lose-reply: b1, apis: [Produce]", ("Produce", True, "dropped")),
        ("power-off: b1", ("Produce", False, "dropped")),
        ("drop: controllers -> controllers, apis: [AppendEntries]", ("AppendEntries", False, "dropped")),
    ],
)
def test_stopped_message_names_its_fault(fault, expected):
    text = scenario(f"{{id: mine, at: 1100ms, for: 500ms, {fault}}}", controllers=3)
    messages = messages_of(diagram_of(text, "all from=1s to=2s"))
    assert expected in {(one.api, one.is_response, one.outcome) for one in messages if one.fault == "mine"}


@pytest.mark.thorough
def test_failover_of_a_recreated_topic_is_found_although_its_epochs_restart():
    text = scenario(
        "{id: first, at: 100ms, stop: b1, for: 500ms}, {id: delete, at: 1s, delete-topic: orders}, "
        "{id: create, at: 1500ms, create-topic: {topic: orders, replicas: [[b3, b1, b2]]}}, "
        "{id: second, at: 2s, kill: b3}",
        "p1: {produce: pay, rate: 4/s}",  # a producer of orders would create it automatically
    )
    assert diagram_of(text, "failover=orders-0 from=2s").title.startswith("b1 replaces b3 ")


def test_period_that_ends_before_the_clients_start_begins_with_the_cluster():
    assert messages_of(diagram_of(CALM, "to=-1ms")) == messages_of(diagram_of(CALM, "from=-60s to=-1ms"))


@pytest.mark.thorough
def test_capture_does_not_change_the_run():
    plan = make_plan(read_document(LOSS))
    plain = run_in_simulation(plan, 3, "")
    captured = run_in_simulation(plan, 3, "", on_simulation=MessageStore().attach)
    assert (captured.result.trace_hash, captured.trace) == (plain.result.trace_hash, plain.trace)


def test_one_node_selects_its_messages_and_several_select_those_among_them():
    assert {one.source for one in messages_of(diagram_of(CALM, "nodes=b1 apis=Fetch to=2s"))} == {"b1", "b2", "b3"}
    assert {one.source for one in messages_of(diagram_of(CALM, "nodes=b1,b2 to=2s"))} == {"b1", "b2"}


def test_repeated_heartbeats_are_folded_but_records_are_not():
    heartbeats = diagram_of(CALM, "apis=BrokerHeartbeat nodes=b1 to=3s")
    assert [bool(row.message) for row in heartbeats.rows()] == [True, True, False]
    fetches = diagram_of(CALM, "apis=Fetch to=3s")
    drawn = [row.message for row in fetches.rows()]
    with_records = [
        one for one in messages_of(fetches) if any(part.get("records") for part in one.fields["partitions"])
    ]
    assert with_records
    assert all(one in drawn for one in with_records)


@pytest.mark.parametrize(
    ("query", "hint"),
    [
        ("record=orders-0@999", "orders-0@0–"),
        ("record=orders@1", "such as orders-0@5"),
        ("failover=orders-7", "had one: orders-0"),
        ("failover=orders-0 from=99s", "One begins at [12]"),
        ("group=nobody", "had one: none"),
        ("transaction=nobody", "had one: none"),
        ("election=9", "had one: 1"),
        ("apis=Vote", "APIs: .*BrokerHeartbeat"),
        ("nodes=b9", "Nodes: b1, b2"),
        ("from=2s to=1s", "ends before"),
        ("from=soon", "not a time"),
        ("election all", "not a selection"),
        ("group", "needs a value"),
        ("group='a", "unclosed quote"),
    ],
)
def test_query_that_matches_nothing_says_what_exists(query, hint):
    with pytest.raises(QueryError, match=hint):
        diagram_of(LOSS, query)


def test_query_survives_its_text_form():
    query = Query("group", "it's a = b", ("b1", "w 1"), ("JoinGroup",), -1, 10_000_000)
    assert parse_query(str(query)) == query


@pytest.mark.parametrize(
    ("query", "options"),
    [
        ("harm", ""),
        ("election", "--election"),
        ("group='a b'", "--group 'a b'"),
        ("all nodes=b1,b2 apis=Fetch from=500ms to=2s", "--all --node b1,b2 --api Fetch --from 0.5s --to 2s"),
    ],
)
def test_query_is_written_as_the_options_of_the_trace_command(query, options):
    assert parse_query(query).options() == options


def test_failover_awaits_the_truncation_of_a_diverged_replica():
    whole = conversation_of(LOSS)
    before_restart = Conversation([one for one in whole.trace if whole.seconds(one.time_us) < 3.5], whole.messages)
    assert draw(before_restart, Query("failover", "orders-0")).episode.awaited.startswith("b1 to rejoin")
    assert not diagram_of(LOSS, "failover=orders-0").episode.awaited


@pytest.mark.thorough
def test_title_of_a_retried_write_names_both_leaders():
    steps = "{id: mute, at: 900ms, hold: b1 -> p1, for: 1s}, {id: crash, at: 1100ms, kill: b1}"
    title = diagram_of(scenario(steps), "record=orders-0@4").title
    assert title.startswith("b1 appends orders-0@4. Then b2 acknowledges the producer's retry")


@pytest.mark.thorough
@pytest.mark.parametrize("text", [LOSS, GROUPS], ids=["loss", "groups"])
def test_run_without_checks_has_the_same_trace(text):
    assert capture_run(make_plan(read_document(text)), 1).trace == conversation_of(text).trace


@pytest.mark.extended
def test_all_messages_go_on_after_the_load_has_stopped():
    rows = list(diagram_of(scenario("{id: freeze, at: 3500ms, pause: b1}"), "all").all_rows())
    (stop,) = [row for row in rows if row.text == "the load stops"]
    assert (round(stop.at_s), stop.lanes) == (4, ())
    assert any(row.message and row.message.api == "Produce" and row.at_s > stop.at_s for row in rows)
