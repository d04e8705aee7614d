"""Elections and failovers are short and show their reasons, and steady traffic is folded."""

import pytest
from tests.analysis.sequence.runs import CALM, GROUPS, LOSS, diagram_of, events_of, messages_of, scenario

from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.folding import folded
from fencepost.analysis.sequence.query import Query
from fencepost.analysis.sequence.terminal import ASCII_ARROWS, diagram_lines
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.run.output.capture import capture_run

pytestmark = pytest.mark.thorough

CRASH = "{id: crash, at: 1s, kill: active-controller}"


def election(steps, voters=3, seed=1):
    return draw(capture_run(make_plan(read_document(scenario(steps, "", voters))), seed), Query("election"))


@pytest.mark.parametrize("voters", [3, 5])
def test_ordinary_election_fits_24_lines(voters):
    lines = list(diagram_lines(election(CRASH, voters), 80))
    assert len(lines) <= 24
    assert all(len(line) <= 80 and line.translate(str.maketrans(ASCII_ARROWS)).isascii() for line in lines)


def test_split_vote_is_one_row_and_its_messages_keep_their_reasons():
    diagram = election(CRASH, seed=2)  # with varied phases, the followers time out together
    lines = list(diagram_lines(diagram, 80))
    assert len(lines) <= 24
    assert any("split vote in term" in line for line in lines)
    assert any(row.text.endswith("vote rejected: voted for itself") for row in diagram.rows())


def test_title_credits_only_the_votes_that_arrived():
    diagram = election(f"{CRASH}, {{id: mute, at: 1s, drop: c2 -> controllers}}", voters=5)
    assert ("c2", "RaftVoted") in events_of(diagram)
    assert diagram.title.endswith("with the votes of c3, c4 and c5.")


def test_election_begins_at_the_fault_of_the_leader_although_it_has_healed():
    steps = "{id: crash, at: 1s, kill: c1, for: 10ms}, {id: lag, at: 1050ms, slow: c2 -> c3, latency: 2ms}"
    assert next(election(steps).rows()).event.event.step == "crash"


def test_failover_shows_the_commit_of_its_entry_before_the_new_leader():
    diagram = diagram_of(scenario("{id: crash, at: 1s, kill: b1}", controllers=3), "failover=orders-0")
    kinds = [kind for _, kind in events_of(diagram)]
    assert kinds.index("RaftAppended") < kinds.index("RaftCommitted") < kinds.index("PartitionRoleChanged")
    assert {one.is_response for one in messages_of(diagram) if one.api == "AppendEntries"} == {False, True}


def test_member_assigns_the_partitions_of_a_classic_group_and_a_broker_those_of_a_new_one():
    classic, modern = diagram_of(GROUPS, "group=billing"), diagram_of(GROUPS, "group=modern")
    assert "Its leader w1 assigns" in classic.title
    assert [any("assigns" in row.text for row in one.rows()) for one in (classic, modern)] == [False, True]


def test_steady_traffic_is_drawn_once_and_a_change_in_it_is_drawn():
    def texts(run):
        return [row.text for row in folded(diagram_of(run, "to=3.9s").all_rows(), folds_traffic=True)]

    assert sum(text.startswith("Produce") for text in texts(CALM)) == 2
    for change in ("held by lag", "b2 appends orders-0@3", "diverges"):
        assert any(change in text for text in texts(LOSS))
