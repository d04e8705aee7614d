"""An ordinary result fits 30 lines, and keeps its account."""

from dataclasses import replace
from functools import cache

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.account_text import account_lines
from fencepost.analysis.report.lanes import lane_lines
from fencepost.analysis.report.terminal import summary
from fencepost.analysis.report.timeline import Interruption, StateLane, StepLane, Timeline
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v2
name: member-dies
duration: 20s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 2, replication-factor: 1}}
clients:
  shop: {produce: orders, rate: 4/s, size: 20KB}
  w1: &worker {consume: orders, group: g, work: 10ms, config: {auto.offset.reset: earliest, session.timeout.ms: 6000}}
  w2: *worker
steps:
  - {id: loss, at: 8s, kill: w2}
expect:
  - {id: prompt, finally: "outage(group:g) < 3s"}
"""


@pytest.fixture(scope="module")
def result():
    return run_in_simulation(make_plan(read_document(SCENARIO)), 1, "fencepost run x.yaml", is_hashing=False).result


def test_result_with_repeats_fits_and_keeps_what_explains_it(result):
    text = terminal_text(result)
    assert len(text.splitlines()) <= 28, text  # the report's path and the verdict follow
    for kept in (
        "Why a record waited",
        "session.timeout.ms=6000",
        "processed again",
        "Cause: ",
        "processed 16 records",
        "g) was",
    ):
        assert kept in text


def test_long_result_keeps_the_owners_of_the_group_that_waited(result):
    assert "owners in group g" in terminal_text(replace(result, obstacles=("An obstacle.",) * 20))


def test_axis_goes_with_the_last_lane(result):
    calm = replace(result, timeline=Timeline(20), delays=tuple(one for one in result.delays if one.name == "shop"))
    assert lane_lines(calm)
    assert lane_lines(calm, is_brief=True) == []


ORDINARY = """
lab: v2
name: ordinary
duration: 30s
cluster:
  controllers: 1
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  shop: {produce: orders, rate: 4/s}
  r1: {consume: orders, group: billing}
"""
CATCHING_UP = ORDINARY.replace("billing", "billing, work: 150ms") + "steps: [{at: 6s, stop: r1, for: 8s}]"
ROLLING_RESTART = ORDINARY + "steps: [{at: 6s, rolling-restart: brokers, up: 5s}]"
PAUSED_LEADER = (
    ORDINARY.replace("partitions: 1", "partitions: 2")
    + "steps: [{at: 10s, pause: leader(orders-0)}]\n"
    + 'expect: [{finally: "outage(shop) < 25s"}, {finally: "outage(orders) < 25s"}]'
)
FAILING_SENDS = (
    ORDINARY.replace("4/s", "4/s, config: {delivery.timeout.ms: 4000, request.timeout.ms: 3000}")
    + "steps: [{at: 10s, kill: leader(orders-0)}]"
)


@cache
def result_of(text):
    return run_in_simulation(make_plan(read_document(text)), 1, "fencepost run x.yaml", is_hashing=False).result


def overlong(result):
    return replace(result, obstacles=("An obstacle.",) * 20)


@pytest.mark.extended_except("pause")
@pytest.mark.parametrize("text", [CATCHING_UP, ROLLING_RESTART, PAUSED_LEADER], ids=["backlog", "roll", "pause"])
def test_ordinary_result_fits_with_its_account_and_the_lanes_of_its_harm(text):
    result = result_of(text)
    printed = terminal_text(result)
    assert len(printed.splitlines()) <= 28, printed
    accounts = ("\n".join(account_lines(result.accounts[0], is_brief=is_brief)) for is_brief in (False, True))
    assert any(account in printed for account in accounts)
    assert "  billing reads " in printed and "  step-1 " in printed


def test_only_a_long_result_omits_a_rejection_that_its_account_names():
    result = result_of(ROLLING_RESTART)
    other = "audit was sent NOT_ENOUGH_REPLICAS for Produce (once at 15.0s)"
    printed = terminal_text(replace(result, obstacles=(*result.obstacles, other)))
    assert "rejected Produce with NOT_ENOUGH_REPLICAS" in printed and other in printed
    assert "shop was sent" not in printed
    assert "shop was sent NOT_ENOUGH_REPLICAS" in terminal_text(result, verbose=True)


def test_failed_condition_has_its_value_beside_it():
    assert "outage(shop) < 25s  → outage(shop) was " in terminal_text(result_of(PAUSED_LEADER))


def test_long_result_has_a_lane_for_a_broker_only_if_no_step_explains_its_outage():
    result = result_of(PAUSED_LEADER)
    without_steps = replace(result, timeline=replace(result.timeline, steps=()))
    assert "not serving" not in terminal_text(overlong(result))
    assert "not serving" in terminal_text(overlong(without_steps))


@pytest.mark.parametrize(("outage_s", "is_drawn"), [((8, 17), False), ((8, 25), True), ((12, 17), True)])
def test_long_result_keeps_the_lane_of_a_broker_that_is_out_beyond_its_step(result, outage_s, is_drawn):
    steps = StepLane("lag", "slow w1", ((1, 30),)), StepLane("crash", "kill b2", ((8, 11),))
    broker = StateLane("b2", (Interruption(*outage_s, "unavailable"),))
    lines = lane_lines(replace(result, timeline=Timeline(30, steps=steps, states=(broker,))), is_brief=True)
    assert any(line.startswith("  b2 ") for line in lines) == is_drawn


def test_long_result_keeps_the_lane_of_a_broker_whose_outage_failed_a_check():
    text = ORDINARY + 'steps: [{at: 8s, disk-full: b2, for: 3s}]\nexpect: [{finally: "outage(b2) < 2s"}]'
    assert "\n  b2 " in terminal_text(overlong(result_of(text)))


def test_long_result_counts_each_error_of_a_producer_with_several():
    result = overlong(result_of(FAILING_SENDS))
    rejected = replace(result.given_up[0], error="InvalidRecordException")
    text = terminal_text(replace(result, given_up=(rejected, *result.given_up)))
    assert "InvalidRecordException: " in text and "TimeoutException: " in text


def test_long_result_names_an_error_of_sends_once():
    result = overlong(result_of(FAILING_SENDS))
    assert terminal_text(result).count("TimeoutException") == 1
    assert "TimeoutException: " in terminal_text(replace(result, accounts=()))


def test_message_of_a_test_has_every_part_because_it_has_no_verbose_option():
    result = overlong(result_of(PAUSED_LEADER))
    account = result.accounts[0]
    minor = [replace(account.parts[-1], wait_s=0.5)] * 2
    result = replace(result, accounts=(replace(account, links=(*account.links, *minor)),))
    assert "--verbose" in terminal_text(result)
    assert "--verbose" not in terminal_text(replace(result, replay="pytest test_shop.py --fencepost-seed 1"))


def test_restart_of_the_only_member_moves_no_partition_to_another():
    assert "Group billing rebalanced once." in summary(result_of(CATCHING_UP))


def test_json_has_the_rebalances_and_moves_of_a_group(result):
    (group,) = result.to_json()["groups"]
    assert (group["rebalances"], group["moved"]) == (1, 1)


def test_outage_of_a_client_lists_its_steps_and_the_parts_of_its_wait():
    outage = next(outage for outage in result_of(PAUSED_LEADER).to_json()["outages"] if outage["name"] == "shop")
    assert outage["events"][0]["kind"] == "fault"
    assert any("request.timeout.ms=30000" in event["text"] for event in outage["events"] if event["kind"] == "wait")


def test_outage_of_a_client_lists_its_errors_in_json_and_with_verbose():
    result = result_of(FAILING_SENDS)
    outage = next(outage for outage in result.to_json()["outages"] if outage["name"] == "shop")
    errors = [event for event in outage["events"] if event["kind"] == "client"]
    assert errors[0]["text"].startswith("shop's connection to b3 fails: ")
    (given_up,) = (error for error in errors if error["text"].startswith("shop gives up a send with TimeoutException"))
    assert given_up["count"] == result.failed + result.unknown
    assert "shop gives up a send with" in terminal_text(result, verbose=True)
