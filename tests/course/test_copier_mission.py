"""What the mission on a copier says, and counts, agrees with the records that its output topic holds in the end."""

import random

import pytest

from fencepost.analysis.clients.copy_names import original_name
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed
from fencepost.base.trace.selection import select
from fencepost.course.grading import grade
from fencepost.course.missions import MissionProgress
from fencepost.scenario import check_schema, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.library import known_scenario

pytestmark = pytest.mark.thorough

DOCUMENT = read_document(known_scenario("lose-an-invoice").path.read_text())
EXERCISE = check_schema(DOCUMENT).lesson.exercise
TEN_SEEDS = [1, *(pytest.param(seed, marks=pytest.mark.extended) for seed in range(2, 11))]


def orders_without_invoice(trace):
    """Return their offsets."""
    copied = {original_name(read.event.value) for read in select(trace, RecordConsumed) if read.event.final}
    orders = [acked.event for acked in select(trace, RecordAcknowledged) if acked.node == "p1"]
    return {order.offset for order in orders if order.value not in copied}


@pytest.mark.parametrize("seed", TEN_SEEDS)
def test_first_crash_loses_the_committed_orders_and_the_second_none(seed):
    graded = grade(patched(DOCUMENT, {**EXERCISE.solution, "seed": seed}), EXERCISE)
    assert graded.solved, graded.unmet
    lost = orders_without_invoice(graded.trace)
    assert lost == set(range(len(lost))) and 4 <= len(lost) <= 7


@pytest.mark.parametrize("seed", TEN_SEEDS)
def test_orders_that_are_shown_as_lost_are_those_without_an_invoice(seed):
    rng = random.Random(seed)
    mode = ["after", "auto", "before"][seed % 3]
    steps = [{"id": "mode", "at": "1s", "reconfigure": {"client": "w1", "commit": mode}}]
    for number, from_ms in enumerate((3000, 10_000)):
        # Some crashes come a few milliseconds after an order, while its invoice or its commit is on the way.
        at_ms = from_ms + 1000 * rng.randrange(5) + rng.choice([rng.randrange(20), rng.randrange(1000)])
        steps.append({"id": f"crash-{number}", "at": f"{at_ms}ms", "kill": "w1", "for": "1s"})
    plan = make_plan(patched(DOCUMENT, {"steps": steps, "duration": "20s"}))
    trace = run_in_simulation(plan, seed, "", is_hashing=False).trace
    frames = MissionProgress(plan, EXERCISE.mission).frames(trace)
    *_, shown = (frame.changes["copies/w1"] for frame in frames if "copies/w1" in frame.changes)
    lost = orders_without_invoice(trace)
    assert {offset for offset, outcome in shown if outcome == "lost"} == lost
    assert not (mode == "after" and lost)
