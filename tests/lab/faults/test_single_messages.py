"""`nth` stops the one message that the Sequence view has selected."""

from contextlib import closing
from math import inf

import pytest
from tests.analysis.sequence.runs import ELECTION, conversation_of, messages_of, scenario

from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.query import Query
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.planning.target_support import unsupported_features
from fencepost.scenario.run.output.capture import capture_run
from fencepost.ui.playground.session import Playground


def plan_with(**step):
    document = read_document(ELECTION)
    return make_plan({**document, "steps": [*document["steps"], {"id": "it", "for": "500ms", **step}]})


def identity(message):
    return message.id, message.source, message.target, message.api, message.sent_us, message.fields


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("verb", "is_wanted", "delays_s", "is_stream"),
    [
        ("drop", lambda one: one.api == "RequestVote", [], False),
        ("hold", lambda one: one.api == "AppendEntries", [0.5], False),
        ("hold", lambda one: one.api == "BrokerHeartbeat" and one.is_response, None, False),
        ("drop", lambda one: one.api == "Fetch" and one.is_response, [0.2], True),
        ("hold", lambda one: one.api == "Produce", [0.5], True),
        ("drop", lambda one: one.api == "Produce" and one.is_response, [0.2], True),
        ("hold", lambda one: one.position.nth > 1, None, True),
    ],
)
def test_position_identifies_a_message_to_a_fault(verb, is_wanted, delays_s, is_stream):
    before = conversation_of(ELECTION)
    messages = before.messages.between(before.zero_us + 100_000, inf)
    selected = next(one for one in messages if one.position and one.outcome == "delivered" and is_wanted(one))
    at = f"{before.seconds(selected.position.since_us):.6f}s"
    plan = plan_with(at=at, nth=selected.position.nth, **{verb: f"{selected.source} -> {selected.target}"})
    stopped, *later = (one for one in capture_run(plan, 1).messages.between(selected.sent_us, inf) if one.fault == "it")
    assert identity(stopped) == identity(selected)
    assert stopped.outcome == {"hold": "held", "drop": "dropped"}[verb]
    assert is_stream or all(one.id == selected.id for one in later)
    if delays_s is not None:
        assert [round((one.time_us - one.sent_us) / 1e6, 1) for one in later if one.id == selected.id] == delays_s


@pytest.mark.thorough
def test_nth_counts_the_named_api_and_needs_no_capture():
    plan = plan_with(at="100ms", drop="controllers -> controllers", apis=["AppendEntriesReply"], nth=3)
    captured = capture_run(plan, 1)
    appends = captured.messages.between(0, inf, ["AppendEntries"])
    responses = [one for one in appends if one.is_response and captured.seconds(one.sent_us) > 0.1]
    responses.sort(key=lambda one: one.id)
    assert [number for number, one in enumerate(responses, 1) if one.fault == "it"] == [3]
    assert run_in_simulation(plan, 1, "").trace == captured.trace


@pytest.mark.thorough
def test_fault_whose_message_is_never_sent_is_inconclusive():
    plan = make_plan(read_document(scenario("{id: it, at: 1s, hold: p1 -> b1, nth: 9999}")))
    assert run_in_simulation(plan, 1, "").result.verdict == "inconclusive"


@pytest.mark.parametrize(
    ("verb", "name", "value"), [("hold", "count", 1), ("drop", "rate", 1), ("hold", "apis", "Fetch")]
)
def test_conflicting_option_is_rejected(verb, name, value):
    with pytest.raises(ScenarioError, match=f"leave out {name}"):
        plan_with(at="1s", nth=1, **{verb: "p1 -> b1", name: value})


def test_real_processes_reject_nth():
    (problem,) = unsupported_features(plan_with(at="1s", hold="b1 -> b2", nth=1), "local")
    assert "only the simulator" in problem


@pytest.mark.thorough
def test_election_of_a_term_shows_the_dropped_vote_that_left_it_without_a_winner():
    plan = plan_with(at="1s", drop="controllers -> controllers", apis=["RequestVoteReply"], nth=2)
    diagram = draw(capture_run(plan, 1), Query("election", "2"))
    assert "wins the election of term 3" in diagram.title
    assert [one.api for one in messages_of(diagram) if one.fault == "it"] == ["RequestVote"]


@pytest.mark.thorough
def test_playground_stops_two_messages_of_one_instant():
    with closing(Playground({}, print)) as playground:

        def show(**request):
            status = playground.handle({"follow": "record=orders-0@2", **request}, lambda _: None)
            responses = [row for row in status["sequence"]["rows"] if row.get("api") == "Fetch" and row["is_response"]]
            return status["link"], responses

        link, selected = show(link="new", at=2_000_000)
        for verb, row in zip(("hold", "drop"), selected, strict=True):
            act = [verb, row["source"], row["target"], str(row["position"]["nth"])]
            link, stopped = show(link=link, at=row["position"]["at"], act=act)
    assert {row["outcome"]: row["id"] for row in stopped} == {"held": selected[0]["id"], "dropped": selected[1]["id"]}
