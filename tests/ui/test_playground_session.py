"""The playground's session: an interactive run, its link and its saved scenario agree."""

import gc
import time
import zlib
from contextlib import closing

import pytest
from tests.ui.playground_page import SECOND, Page

from fencepost.base.trace.events import PhaseBegan, StepFired
from fencepost.base.trace.raft_progress import RaftIndexesChanged, RaftTimerSet
from fencepost.lab.errors import LabError
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.ui.playground.experiment import Action, Experiment
from fencepost.ui.playground.link import decode_link, encode_link
from fencepost.ui.playground.session import saved_scenario
from fencepost.ui.playground.stage import ExperimentSetup
from fencepost.ui.playground.stepped_run import SteppedRun

LOSS = [(1, "acks p1 1"), (3, "split b1 p1"), (16, "heal split-2")]
EVERYTHING = [
    (1, "add brokers"),
    (1.5, "acks p1 1"),
    (2, "add producers"),
    (2.5, "rate p2 5"),
    (3, "add partitions"),
    (3.5, "add consumers"),
    (4, "min-isr 1"),
    (4.5, "unclean on"),
    (5, "move 1 b2 b3 b4"),
    (5.5, "route p1 all"),
    (6, "pause b3"),
    (6.5, "slow b4"),
    (7, "split b1 p1"),
    (7.5, "split b1 b2 p1"),
    (8, "kill c1"),
    (8.5, "isolate w1"),
    (9, "power-off b2"),
    (9.5, "resume b3"),
    (10, "start b2"),
    (10.5, "heal split-14"),
    (11, "stop w2"),
    (11.5, "acks p2 0"),
    (11.6, "keys p2 6"),
    (11.7, "add auditors"),
    (11.8, "speed w3 1"),
    (11.9, "commit w3 after"),
    (12.5, "restart a1"),
]


def experiment_of(actions):
    return Experiment(
        ExperimentSetup(),
        [Action(round(at * SECOND), *text.split()[:1], tuple(text.split()[1:])) for at, text in actions],
    )


def signed(text):
    return f"{text}_{zlib.crc32(text.encode()):08x}"


@pytest.mark.thorough
def test_link_replays_every_kind_of_action_exactly():
    with closing(Page()) as page:
        page.play(EVERYTHING, 14)
    with closing(Page(page.link)) as replay:
        replay.send(14)
    assert page.heads == 1, "no action restarts the run"
    assert replay.frames == page.frames
    assert page.status["rejections"] == []
    assert page.state["partition/orders-1/replicas"] == ["b2", "b3", "b4"]
    assert "orders-2" in page.state["partitions"] and page.state["client/p3/sent"] > 0


@pytest.mark.extended
def test_scenario_has_the_trace_of_the_interactive_run():
    experiment, events = experiment_of(EVERYTHING), []
    with closing(SteppedRun(experiment, events.append)) as run:
        for until_us in range(0, 13 * SECOND + 1, SECOND // 8):
            run.advance(experiment.steps, until_us)
        interactive = [one for one in events if not isinstance(one.event, RaftTimerSet | RaftIndexesChanged)]
    saved = []
    run_in_simulation(make_plan(experiment.document(13 * SECOND)), 1, "", saved.append, on_message=saved.append)
    # The interactive run stops just before its last instant, at which other timers can precede the scenario's end.
    end_us = next(one.time_us for one in saved if one.event.kind == "OvertimeBegan" or one.event == PhaseBegan("heal"))

    def comparable(trace):  # the sides of a network fault also list the parts that were never added
        return [(one.time_us, one.event.step) if isinstance(one.event, StepFired) else one for one in trace]

    assert comparable(one for one in saved if one.time_us < end_us) == comparable(interactive)


@pytest.mark.thorough
def test_saved_scenario_expects_the_loss_that_the_page_showed():
    with closing(Page()) as page:
        page.play(LOSS, 19)
        scenario = page.request(at=19 * SECOND, save=True)["scenario"]
    result = run_in_simulation(make_plan(read_document(scenario)), 1, "").result
    assert (result.verdict, result.lost) == ("as-expected", page.lost())
    assert page.lost() > 5 and f"lost == {page.lost()}" in scenario


@pytest.mark.extended
def test_saved_scenario_passes_with_actions_that_had_no_effect():
    actions = [(0.5, "kill b3"), (0.6, "kill b3"), (0.7, "start b2"), (0.8, "resume b1")]
    scenario = saved_scenario(experiment_of(actions), SECOND)
    assert run_in_simulation(make_plan(read_document(scenario)), 1, "").result.verdict == "as-expected"


@pytest.mark.thorough
def test_action_in_the_past_replaces_later_actions_and_keeps_earlier_frames():
    with closing(Page()) as page:
        page.play(LOSS[:2], 4)
        before = page.frames
        page.send(2, act=["kill", "b2"])
    assert [action["text"] for action in page.status["actions"]] == ["set p1 to acks=1", "killed b2"]
    assert page.state["node/b2/state"] == "killed" and page.heads == 2
    early = [frame for frame in page.frames if frame["t"] < 2 * SECOND]
    assert early == before[: len(early)]


@pytest.mark.thorough
def test_rejected_action_leaves_the_run_as_it_was():
    with closing(Page()) as page:
        page.play([(1, "add producers")], 2)
        with pytest.raises(LabError, match="allows 1 to 3 producers"):
            page.send(2, act=["add", "producers"])
        page.send(3)
    assert page.heads == 1 and len(page.status["actions"]) == 1


@pytest.mark.thorough
def test_caller_has_the_real_clock_between_requests_and_garbage_collection_afterwards():
    real_time = time.time
    with closing(Page()) as page:
        page.send(0.1)
        assert time.time is real_time
    assert gc.isenabled()


SETUP = "v1.s1.b3.t2.p2.w2"


@pytest.mark.parametrize(
    ("link", "message"),
    [
        ("", "damaged"),
        ("<script>alert(1)</script>", "damaged"),
        (f"{SETUP}_1000.kill.b1_00000000", "damaged"),
        (signed(f"{SETUP}_1000.kill.b١"), "damaged"),
        (signed(f"{SETUP}_{'9' * 5000}.kill.b1"), "damaged"),
        (signed("v2.anything"), "newer version"),
        (signed("v1.s1.b50.t2.p2.w2"), "3 to 5 brokers"),
        (signed("v1.s1.b3.t0.p2.w2"), "1 to 4 partitions"),
        (signed("v1.s1000000000.b3.t2.p2.w2"), "seeds up to"),
        (signed(f"{SETUP}_1000.add.consumers_2000.add.consumers"), "0 to 3 consumers"),
        (signed(f"{SETUP}_600000000.kill.b1"), "10 minutes"),
        (signed(SETUP + "".join(f"_{n}000.kill.b1" for n in range(1, 102))), "at most 100 actions"),
        (signed(f"{SETUP}_2000.kill.b1_1000.kill.b2"), "action 2 is out of order"),
        *(
            (signed(f"{SETUP}_1000.{action}"), "action 1 is not possible")
            for action in ("kill.b4", "run.sh", "power-off.p1", "rate.p1.9999", "heal.all", "split", "move.0.b1.b1.b2")
        ),
    ],
    ids=lambda value: value[:40],
)
def test_bad_link_is_rejected_with_its_cause(link, message):
    with pytest.raises(LabError, match=message):
        decode_link(link)


def test_every_truncation_of_a_link_is_rejected():
    link = encode_link(experiment_of(LOSS))
    assert decode_link(link).actions == experiment_of(LOSS).actions
    for length in range(len(link)):
        with pytest.raises(LabError):
            decode_link(link[:length])
