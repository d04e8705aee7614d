"""A result does not depend on the run's length, on a reused topic name or on an unrelated client.

`python -m tests.scenario.twins.test_pairs FIRST END` compares more seeds. Each takes about two seconds.
A few in a hundred differ because the cluster really behaves differently, so read each before changing the analysis:

- A group that had committed in the deleted topic has not just subscribed, so its reset to the latest offset is a skip.
  A power loss can also bring its old offset back.
- Another client changes what a power loss keeps, which broker first writes to a full disk, and which retry wins a race.
- A wait that begins after the final healing depends on the phases of the timers at that moment.
"""

import logging
import sys
from collections import Counter
from functools import cache, partial
from unittest.mock import patch

import pytest
import yaml
from tests.scenario.twins import pairs

from fencepost.scenario import make_plan, run_in_simulation

pytestmark = pytest.mark.thorough

ROUNDING_S = 0.002
HEALS_ON_TIME = {"overtime": False}


def result_of(scenario, seed):
    # This advice changes only a check's detail, which is not compared. It can replay the trace for dozens of limits.
    with patch("fencepost.scenario.run.phases.runner.with_start_up_advice", lambda result, *_: result):
        return run_in_simulation(make_plan(scenario), seed, "", is_hashing=False).result.to_json()


@cache
def base_result(generate, seed):
    return result_of(generate(seed), seed)


def outcomes(result):
    return {check["statement"]: check["outcome"] for check in result["checks"]}


def changed_verdicts(base, changed):
    """Compare all checks except for the limits within a factor of two of the wait, which timing can decide."""
    before, after = outcomes(base), outcomes(changed)
    for statement in before | after:
        wait, _, limit = statement.partition(" < ")
        nearby = [f"{wait} < {int(limit[:-1]) * factor:g}s" for factor in (0.5, 2)] if limit.endswith("s") else []
        is_far = all(before.get(neighbor) == before[statement] for neighbor in nearby)
        if is_far and before.get(statement) != after.get(statement):
            yield f"{statement}: {before.get(statement)}, then {after.get(statement)}"


def explanations(result):
    causes = {
        f"{anomaly['name']} because of {anomaly['cause']}: {', '.join(fact['kind'] for fact in anomaly['proof'])}"
        for anomaly in result["anomalies"]
    }
    return causes | set(result["warnings"])


def changed_results(base, changed):
    yield from changed_verdicts(base, changed)
    before, after = explanations(base), explanations(changed)
    yield from (f"no longer: {text}" for text in sorted(before - after))
    yield from (f"new: {text}" for text in sorted(after - before))


def hidden_harm(short, long):
    """Yield the passes that a longer run fails, and the exact waits that it prolongs."""
    later = outcomes(long)
    for check in short["checks"]:
        if check["outcome"] == "holds" and later.get(check["statement"]) == "violated":
            yield f"{check['statement']}: holds, then violated"
    lengths_s = exact_waits(long, with_lower_bounds=True)
    for wait, length_s in exact_waits(short).items():
        if lengths_s.get(wait, 0) > length_s + ROUNDING_S:
            yield f"{wait}: exactly {length_s} s, then {lengths_s[wait]} s"


def exact_waits(result, *, with_lower_bounds=False):
    waits = {}
    for outage in result["outages"]:
        if with_lower_bounds or not outage["is_lower_bound"]:
            waits[f"{outage['problem']} of {outage['name']} from {outage['start_s']} s"] = outage["duration_s"]
    for delay in result["delays"]:
        if with_lower_bounds or not delay["is_lower_bound"]:
            waits[f"delay of {delay['name']}"] = delay["longest_s"] or 0
    return waits


KINDS = {
    "more-time": (pairs.scenario_of, pairs.with_more_time, hidden_harm),
    "reused-name": (pairs.scenario_of, pairs.with_reused_name, changed_results),
    "reused-offsets": (
        pairs.with_lost_positions,
        partial(pairs.with_lost_positions, earlier_topic="orders"),
        changed_results,
    ),
    "other-client": (pairs.scenario_of, pairs.with_other_client, changed_verdicts),
}


def differences(kind, seed):
    generate, change, compare = KINDS[kind]
    return list(compare(base_result(generate, seed), result_of(change(seed), seed)))


FIXED_SEEDS = {
    "more-time": (2, 8, 150, 171),
    "reused-name": (37, 55, 66),
    "reused-offsets": (3, 28),
    "other-client": (2, 8, 55),
}


@pytest.mark.soak_except(r"\[(?!more-time-171|reused-name-66|reused-offsets-28)")
@pytest.mark.extended_except(r"\[(?!more-time-(2|150)\]|other-client-(8|55)\]|reused-name-37)")
@pytest.mark.parametrize(("kind", "seed"), [(kind, seed) for kind, seeds in FIXED_SEEDS.items() for seed in seeds])
def test_change_that_must_not_matter_keeps_the_result(kind, seed):
    assert "holds" in outcomes(base_result(KINDS[kind][0], seed)).values()
    assert differences(kind, seed) == []


def test_reused_offsets_are_a_loss_and_no_reordering():
    result = result_of(pairs.with_more_time(286) | HEALS_ON_TIME, 286)
    assert "nonmonotonic-send" in [anomaly["name"] for anomaly in result["anomalies"]]
    assert (outcomes(result)["no-lost-acks"], outcomes(result)["per-partition-order"]) == ("violated", "holds")


def test_retries_of_requests_to_a_dead_leader_explain_a_reordering():
    result = base_result(pairs.scenario_of, 83)
    assert outcomes(result)["per-partition-order"] == "violated"
    assert {anomaly["cause"] for anomaly in result["anomalies"] if anomaly["name"] == "nonmonotonic-send"} == {"retry"}


def test_reset_explains_the_skip_of_a_fetch_that_was_in_flight():
    result = base_result(pairs.with_other_client, 291)
    assert [anomaly["cause"] for anomaly in result["anomalies"] if anomaly["name"] == "group-skip"] == ["no-offset"]


def test_evicted_member_recovers_after_repeating_a_long_batch():
    result = result_of(pairs.with_more_time(51) | HEALS_ON_TIME, 51)
    assert outcomes(result)["worked-at-most-once"] == "violated"
    assert outcomes(result)["worked-at-least-once"] == "holds"  # a kill at the run's end would abandon a batch
    assert "clients-recover" not in outcomes(result)


EARLY_COMMIT = """
lab: v2
name: early-commit
duration: 20s
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, auto.create.topics.enable: false}
  topics: {EARLIER: {records: 30}}
clients:
  reader: {consume: EARLIER, group: billing, config: {auto.offset.reset: earliest}}
  shop: {produce: orders, rate: 5/s, starts: 4s, count: 20}
  w1:
    consume: orders
    group: billing
    starts: 4s
    work: 400ms
    commit: before
    config: {auto.offset.reset: earliest, session.timeout.ms: 2000, heartbeat.interval.ms: 300}
steps:
  - {at: 2s, stop: reader}
  - {at: 2500ms, delete-topic: {topic: EARLIER}}
  - {at: 3s, create-topic: {topic: orders}}
  - {at: 6100ms, kill: w1, for: 1s}
"""
HIGHER_EPOCHS = """
lab: v2
name: higher-epochs
duration: 9s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {EARLIER: {}}}
steps:
  - {at: 0s, pause: b1, for: 2s}
  - {at: 3s, delete-topic: {topic: EARLIER}}
  - {at: 4s, create-topic: {topic: orders}}
  - {at: 5s, kill: b1, for: 3s}
"""


@pytest.mark.extended
@pytest.mark.parametrize("earlier_topic", ["drafts", "orders"])
@pytest.mark.parametrize(
    ("text", "explanation"),
    [(EARLY_COMMIT, "group-skip because of committed-offset"), (HIGHER_EPOCHS, "until a broker restarted")],
    ids=["early-commit", "higher-epochs"],
)
def test_explanation_is_given_under_either_name(text, explanation, earlier_topic):
    result = result_of(yaml.safe_load(text.replace("EARLIER", earlier_topic)), 1)
    assert explanation in "\n".join(explanations(result))


if __name__ == "__main__":
    logging.disable()
    seeds, differing = range(int(sys.argv[1]), int(sys.argv[2])), Counter()
    for seed in seeds:
        for kind in KINDS:
            if texts := differences(kind, seed):
                differing[kind] += 1
                print(seed, kind, *texts, sep="\n  ", flush=True)
    print(*(f"{kind}: {differing[kind]} of {len(seeds)} pairs differ" for kind in KINDS), sep="\n")
    sys.exit(bool(differing))
