"""Missions can be solved from their hints, not by accident, and their answers pass grading."""

import re
from contextlib import closing
from itertools import groupby

import pytest
import yaml
from tests.ui.playground_page import Page

from fencepost.course.answers import handed_in, with_parts
from fencepost.course.grading import grade
from fencepost.course.review import review
from fencepost.lab.errors import LabError
from fencepost.scenario import ScenarioError, check_schema, make_plan, read_document
from fencepost.scenario.language.document import patched
from fencepost.scenario.library import known_scenario, known_scenarios

MISSIONS = [known.name for known in known_scenarios() if known.is_mission]
READING_S = 2


@pytest.fixture(autouse=True)
def own_home(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))


def exercise_of(name):
    document = read_document(known_scenario(name).path.read_text())
    return document, check_schema(document).lesson.exercise


def follow_hints(name, *first_actions, gap_s=0.5):
    """Do what the current hint says every two seconds. Return the page and the hints that it showed."""
    hints = []
    with closing(Page("mission", name)) as page:
        start_s = max(2, int(1 + len(first_actions) * gap_s))
        page.play([(1 + n * gap_s, action) for n, action in enumerate(first_actions)], start_s)
        for at_s in range(start_s, 120, READING_S):
            page.send(at_s)
            if page.status["answer"]:
                break
            hints.append(page.state["mission"]["hint"])
            if hints[-1]["action"]:
                page.send(at_s, act=hints[-1]["action"])
    assert page.status["answer"], hints
    return page, hints


def own_mission(tmp_path, patch):
    path = tmp_path / "own.yaml"
    path.write_text(yaml.safe_dump(patched(exercise_of("survive-a-crash")[0], {"lesson": {"exercise": patch}})))
    return str(path)


@pytest.mark.thorough
@pytest.mark.parametrize("name", MISSIONS)
def test_mission_is_solved_from_its_hints(name):
    page, hints = follow_hints(name)
    assert page.state["mission"] == {"reached": len(page.status["mission"]["goals"]), "hint": None}
    assert not any(hint.get("repairs") or "none" in hint["text"].split() for hint in hints)
    states = [frame.get("changes", {}).get("mission", {}) for frame in page.frames]
    assert [state for state in states if (state.get("hint") or {}).get("blocks")] == []


@pytest.mark.thorough
@pytest.mark.extended_except("survive-a-crash")
@pytest.mark.parametrize("name", MISSIONS)
def test_mission_is_solved_after_killing_b1_and_its_answer_passes_grading(name):
    page, _ = follow_hints(name, "kill b1")
    document, exercise = exercise_of(name)
    assert grade(with_parts(document, exercise, page.status["answer"]), exercise).solved


@pytest.mark.thorough
@pytest.mark.extended_except("lose-an-order|overwrite-an-entry")
@pytest.mark.parametrize("name", MISSIONS)
def test_mission_is_solved_by_its_solution_and_not_by_wrong_answers_or_doing_nothing(name):
    document, exercise = exercise_of(name)

    def solves(patch):
        return grade(handed_in(document, exercise, patched(document, patch)), exercise).solved

    assert solves(exercise.solution)
    assert [wrong for wrong, patch in {"nothing": {}, **exercise.wrong}.items() if solves(patch)] == []


@pytest.mark.thorough
@pytest.mark.extended_except("survive-a-crash|lose-no-order|stop-all-writes")
@pytest.mark.parametrize(
    ("name", "detour", "way_out"),
    [
        ("survive-a-crash", ["acks p1 1"], "acks p1 all"),
        ("lose-an-order", ["acks p1 1", "stop b2", "stop b3"], "start b2"),
        ("lose-no-order", ["acks p1 all", "split b1 p1", "split b2 p1"], "heal split-3"),
        ("stop-all-writes", ["stop b2", "stop b3", "min-isr 2", "min-isr 1"], "min-isr 2"),
        ("lose-the-quorum", ["kill c1", "kill c2", "stop b1"], "start c1"),
    ],
)
def test_detour_does_not_solve_a_mission_and_the_first_hint_leads_out_of_it(name, detour, way_out):
    _, hints = follow_hints(name, *detour, gap_s=4)
    assert hints[0]["action"] == way_out.split()


@pytest.mark.extended
def test_hints_let_the_cluster_recover_before_they_break_the_quorum_again():
    _, hints = follow_hints("lose-the-quorum", "kill c3", "kill b1", "kill c2", "start b1", gap_s=6)
    assert [hint["action"][0] for hint in hints if hint["action"]] == ["start", "kill", "kill"]


@pytest.mark.thorough
def test_orders_that_waited_for_another_reason_do_not_show_that_a_leader_holds_back():
    with closing(Page("mission", "lose-no-order")) as page:
        page.play([(1.3, "split b3 p1"), (13.4, "split b1 p1"), (14.5, "acks p1 0")], 17)
    assert page.state["mission"]["reached"] == 0


@pytest.mark.thorough
def test_page_receives_the_keys_with_which_a_producer_starts():
    messages = []
    with closing(Page("mission", "spread-keys")) as page:
        page.session.handle({"link": "mission", "mission": "spread-keys", "at": 0}, messages.append)
    assert messages[0]["head"]["clients"]["p1"]["keys"] == ["alice"]


@pytest.mark.thorough
def test_hints_lead_out_of_a_setting_that_the_mission_does_not_show():
    _, hints = follow_hints("survive-a-crash", "min-isr 3")
    assert [hint["action"] for hint in hints if hint.get("blocks")] == [["start", "b1"]]


@pytest.mark.thorough
def test_grade_says_what_the_open_goal_lacked():
    document, exercise = exercise_of("fall-behind")
    [unmet] = grade(patched(document, exercise.wrong["never-catches-up"]), exercise).unmet
    assert re.match(r"w1 has caught up again\. The goal needs the lag of w1 to be 0, but it was \d\d+\.", unmet), unmet


@pytest.mark.thorough
def test_loss_opens_the_goals_again_and_a_second_attempt_counts():
    with closing(Page("mission", "lose-no-order")) as page:
        page.play([(1, "acks p1 all"), (2, "split b1 p1")], 5)
        assert page.state["mission"]["reached"] == 1
        page.play([(5, "heal split-2"), (6, "acks p1 1"), (8, "split b1 p1"), (19, "heal split-5")], 22)
    assert page.lost() > 0
    assert re.match(r"\d+ acknowledged records were lost", page.state["mission"]["setback"])
    assert (page.state["mission"]["reached"], page.state["mission"]["hint"]["action"]) == (0, ["acks", "p1", "all"])


@pytest.mark.thorough
def test_goal_that_is_reopened_by_a_repair_does_not_flicker():
    with closing(Page("mission", "lose-an-order")) as page:
        page.play([(1, "acks p1 1"), (3, "split b1 p1"), (6, "heal split-2")], 7)
    states = [frame["changes"]["mission"] for frame in page.frames if "mission" in frame.get("changes", {})]
    assert [reached for reached, _ in groupby(state["reached"] for state in states)] == [0, 1, 2, 1]


@pytest.mark.thorough
def test_leader_is_not_said_to_wait_for_followers_that_it_no_longer_needs():
    with closing(Page("mission", "stop-all-writes")) as page:
        page.play([(1, "kill b2"), (1.5, "kill b3")], 5)
        assert page.state["topic/orders/plain-headline"][0].startswith("b1 is waiting for b2")
        page.play([(14, "min-isr 1")], 16)
        assert page.state["topic/orders/plain-headline"][0].startswith("b1 needs no other broker")


@pytest.mark.thorough
def test_leader_is_said_to_wait_for_every_follower_that_is_down():
    with closing(Page("mission", "lose-an-order")) as page:
        page.play([(1, "acks p1 1"), (2.5, "kill b2"), (4.5, "kill b3")], 7)
    assert page.state["topic/orders/plain-headline"][0].startswith("b1 is waiting for b2 and b3")


@pytest.mark.thorough
def test_teachers_mission_rejects_an_action_that_it_does_not_allow(tmp_path):
    with closing(Page("mission", own_mission(tmp_path, {"verbs": ["kill"]}))) as page:
        with pytest.raises(ScenarioError, match="stop is not allowed here"):
            page.send(1, act=["stop", "b1"])
        page.send(1, act=["kill", "b1"])
    assert page.state["mission"]["reached"] == 1


@pytest.mark.parametrize(
    ("goal", "message"),
    [
        ({"when": ["waiting(p9) > 0"]}, "unknown value waiting"),
        ({"when": ["duplicates > 0"]}, "has no value while the mission runs"),
        ({"grows": {"broken": 1}}, "must be a number"),
        ({"when": ["lost > 0"], "hints": [{"text": "{lost > 0}"}]}, "must be one value"),
    ],
)
def test_invalid_condition_is_reported_by_validate(tmp_path, goal, message):
    document, _ = exercise_of("survive-a-crash")
    document["lesson"]["exercise"]["mission"]["goals"] = [{"text": "A goal", **goal}]
    (problem,) = review(make_plan(document))
    assert message in problem.text


@pytest.mark.parametrize(
    ("patch", "message"),
    [
        ({"steps": [{"id": "crash", "at": "1s", "kill": "b1"}]}, "steps: a mission has none"),
        ({"cluster": {"topics": {"invoices": {"partitions": 1}}}}, "exactly one topic"),
        ({"clients": {"my_shop": {"produce": "orders"}}}, "my_shop: names in a mission"),
    ],
)
def test_validate_rejects_a_mission_that_the_playground_cannot_open(patch, message):
    document, _ = exercise_of("survive-a-crash")
    (problem,) = review(make_plan(patched(document, patch)))
    assert message in problem.text and not problem.is_warning


def test_scenario_without_a_mission_is_rejected():
    with closing(Page("mission", "keep-up")) as page, pytest.raises(LabError, match="is not a mission"):
        page.send(1)


@pytest.mark.thorough
@pytest.mark.extended_except("lose-an-order-0-0.02|lose-no-order-1-0.15")
@pytest.mark.parametrize("gap_s", [0.02, 0.15])
@pytest.mark.parametrize("first", [0, 1])
@pytest.mark.parametrize("name", ["lose-an-order", "lose-no-order"])
def test_acks_and_split_work_in_quick_succession_and_in_either_order(name, first, gap_s):
    actions = [["acks", "p1", "1" if name == "lose-an-order" else "all"], ["split", "b1", "p1"]]
    with closing(Page("mission", name)) as page:
        page.send(2.5, act=actions[first])
        page.send(2.5 + gap_s, act=actions[1 - first])
        page.send(16, act=["heal", f"split-{2 - first}"])
        page.send(40)
    assert page.status["answer"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "actions", "reason"),
    [
        ("spread-keys", ["keys p1 2"], "cannot fill three"),
        ("fall-behind", ["speed w1 2"], "exactly as fast"),
        ("fall-behind", ["speed w1 1", "rate p1 1"], "so is p1"),
        ("stop-all-writes", ["min-isr 1"], "alone is enough"),
        ("survive-a-crash", ["kill b1", "kill b2"], "Too few brokers"),
        ("lose-an-order", ["acks p1 1", "split b2 p1"], "cannot reach the leader"),
        ("lose-no-order", ["split b1 p1"], "already acknowledged"),
        ("lose-the-quorum", ["kill c1", "kill c2", "kill b1"], "wait for b1"),
    ],
)
def test_attempt_that_cannot_succeed_is_explained_without_a_request(name, actions, reason):
    with closing(Page("mission", name)) as page:
        page.play([(2 + 0.2 * number, action) for number, action in enumerate(actions)], 6)
    assert page.state["mission"]["hint"]["blocks"]
    assert reason in page.state["mission"]["hint"]["text"]


@pytest.mark.thorough
def test_crash_that_repeats_nothing_is_explained_until_the_next_action():
    with closing(Page("mission", "charge-twice")) as page:
        page.play([(2, "commit w1 before"), (4.5, "restart w1")], 7)
        assert "repeats nothing" in page.state["mission"]["setback"]
        page.play([(8, "commit w1 auto")], 9)
        assert "setback" not in page.state["mission"]


@pytest.mark.thorough
def test_crash_is_survived_although_the_leader_is_started_again_at_once():
    with closing(Page("mission", "survive-a-crash")) as page:
        page.play([(2, "kill b1"), (2.2, "start b1")], 20)
    assert page.status["answer"]


@pytest.mark.thorough
def test_batch_on_its_way_to_the_followers_does_not_count_as_only_on_the_leader():
    with closing(Page("mission", "lose-an-order")) as page:
        page.play([(2.5, "acks p1 1"), (2.7, "kill b1")], 16)
    assert page.state["mission"]["reached"] == 1


@pytest.mark.thorough
def test_orders_with_acks_0_are_unconfirmed():
    with closing(Page("mission", "lose-an-order")) as page:
        page.play([(2.5, "acks p1 0")], 6)
    assert page.state["client/p1/acked"] - page.state["client/p1/unconfirmed"] == 3


@pytest.mark.thorough
def test_goal_can_wait_for_the_acks_of_a_completed_request(tmp_path):
    hints = [{"text": "Wait."}]
    goals = [{"text": f"acks={acks}", "when": [f"acks(p1) == {acks}"], "hints": hints} for acks in (-1, 1)]
    with closing(Page("mission", own_mission(tmp_path, {"mission": {"goals": goals}}))) as page:
        page.send(3)
        assert page.state["mission"]["reached"] == 1
        page.send(3, act=["acks", "p1", "1"])
        page.send(6)
        assert page.state["mission"]["reached"] == 2
