"""Waits and verdicts depend on which links are cut, and not on how the steps spell that."""

from __future__ import annotations

import json
from random import Random

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

BROKERS, CONTROLLERS = ["b1", "b2", "b3"], ["c1", "c2", "c3"]
NODES = BROKERS + CONTROLLERS
CLIENTS = {"shop": {"produce": "orders", "rate": "4/s"}, "reader": {"consume": "orders"}}
FIGURES = ("outage(controllers)", "outage(orders)", "outage(shop)", "delay(shop)", "delay(reader)")
TOLERANCE_S = 1.0


def result_of(steps, limits, seed=1, **cluster):
    document = {
        "lab": "v2",
        "name": "cuts",
        "duration": "6s",
        "timer-phases": "fixed",
        "cluster": {"profile": "fast", "topics": {"orders": {"partitions": 1, "replication-factor": 3}}, **cluster},
        "clients": CLIENTS,
        "steps": [{"at": "1s", "for": "3s", "optional": True, **step} for step in steps],
        "expect": [
            {"id": f"c{index}", "finally": f"{figure} < {round(limit_s * 1000)}ms"}
            for index, (figure, limit_s) in enumerate(limits.items())
        ],
    }
    plan = make_plan(read_document(json.dumps(document)), None, ())
    return run_in_simulation(plan, seed, "").result


def run(steps, limits, seed=1, **cluster):
    """Return the outcome and the measured figure of a check for each limit."""
    checks = {check.id: check for check in result_of(steps, limits, seed, **cluster).checks}
    return {figure: checks[f"c{index}"] for index, figure in enumerate(limits)}


def seconds(check) -> float:
    ((_, wait_ms),) = check.term_values
    return wait_ms / 1000


def link(sources, targets) -> str:
    return f"{','.join(sources)} -> {','.join(targets)}"


def spellings(rng: Random) -> list[list[dict]]:
    """Return lists of steps that all cut the same links."""
    shape = rng.choice(("island", "two groups", "one way", "quorum", "ring"))
    if shape == "quorum":
        everyone = link(CONTROLLERS, CONTROLLERS)
        in_two_steps = [{"partition": [["c1"], ["c2", "c3"]]}, {"partition": [["c2"], ["c3"]]}]
        return [[{"partition": [["c1"], ["c2"], ["c3"]]}], [{"drop": everyone}], [{"hold": everyone}], in_two_steps]
    if shape == "ring":
        a, b, c, d = rng.sample(NODES, 4)
        diagonals = [{"drop": link([a], [c]), "direction": "both"}, {"hold": link([b], [d]), "direction": "both"}]
        return [[{"ring": f"{a},{b},{c},{d}"}], [{"partition": [[a, b], [b, c], [c, d], [d, a]]}], diagonals]
    members = rng.sample([*NODES, *CLIENTS], len(NODES) + len(CLIENTS))
    size = rng.randint(1, 3)
    one, other = (members[:1], ["rest"]) if shape == "island" else (members[:size], members[size : rng.randint(5, 8)])
    direction = "forward" if shape == "one way" else "both"
    found = [[{"partition": [one, other], "direction": direction}]]
    found += [[{verb: link(one, other), "direction": direction}] for verb in ("drop", "hold")]
    if shape == "island":
        return [*found, [{"isolate": one[0]}]]
    halves = [
        {"partition": [one, other[:1]], "direction": direction},
        {"drop": link(one, other[1:]), "direction": direction},
    ]
    each_direction = [{"hold": link(one, other)}, {"drop": link(other, one)}]
    return [*found, halves if shape == "one way" else rng.choice((halves, each_direction))]


def assert_equal_results(seed: int) -> None:
    rng = Random(seed)
    limits = {figure: rng.uniform(1, 5) for figure in FIGURES}
    both = rng.sample(spellings(rng), 2)
    first, second = (run(steps, limits, seed) for steps in both)
    for figure, limit_s in limits.items():
        waits_s = seconds(first[figure]), seconds(second[figure])
        assert waits_s[0] == pytest.approx(waits_s[1], abs=TOLERANCE_S), (figure, both)
        is_near_limit = any(abs(wait_s - limit_s) <= TOLERANCE_S for wait_s in waits_s)
        assert is_near_limit or first[figure].outcome == second[figure].outcome, (figure, both)


@pytest.mark.parametrize("seed", range(6))
def test_spellings_of_one_cut_give_equal_waits_and_verdicts(seed):
    assert_equal_results(seed)


@pytest.mark.parametrize(
    ("step", "controllers", "outcome"),
    [
        ({"drop": "controllers -> controllers"}, 3, "violated"),
        ({"hold": "controllers -> controllers"}, 3, "violated"),
        ({"drop": "controllers -> controllers", "apis": ["AppendEntries"]}, 3, "violated"),
        ({"ring": "controllers"}, 7, "violated"),
        ({"ring": "controllers"}, 5, "holds"),
        ({"drop": "controllers -> controllers", "rate": "1%"}, 3, "holds"),
        ({"partition": [["c1"], ["brokers"]]}, 1, "violated"),
        ({"isolate": "brokers"}, 1, "holds"),
    ],
    ids=str,
)
def test_quorum_is_out_from_the_moment_at_which_it_is_cut(step, controllers, outcome):
    (check,) = run([step], {"outage(controllers)": 2.9}, controllers=controllers).values()
    assert check.outcome == outcome


@pytest.mark.parametrize(
    ("first", "second", "verdict"),
    [
        ({"drop": "shop -> brokers"}, {"drop": "brokers -> shop"}, "as-expected"),
        ({"hold": "clients -> brokers"}, {"hold": "brokers -> shop", "at": "2s", "for": "1s"}, "as-expected"),
        ({"drop": "shop -> brokers"}, {"drop": "shop -> c1"}, "inconclusive"),
        ({"drop": "shop -> c1", "optional": True}, {"drop": "c1 -> shop"}, "inconclusive"),
        ({"isolate": "shop", "for": "1s"}, {"drop": "shop -> c1"}, "inconclusive"),
    ],
    ids=str,
)
def test_cut_needs_no_hit_if_another_step_stops_the_calls_on_its_links(first, second, verdict):
    steps = [{"optional": False, **step} for step in (first, second)]
    assert result_of(steps, {"outage(controllers)": 1}).verdict == verdict
