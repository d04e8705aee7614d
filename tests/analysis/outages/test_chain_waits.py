"""A wait through a chain runs from the first send to the first processing of a copy, and has percentiles and parts."""

from __future__ import annotations

from math import ceil
from random import Random

import pytest
import typer
from typer.testing import CliRunner

from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed, RecordSent
from fencepost.base.trace.selection import select
from fencepost.cli.experiments import run as run_command
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.run.output.records import records_of

CHAIN = """
lab: v2
name: chain
duration: 12s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics: {scans: {}, events: {}}
clients:
  gateway: {produce: scans, rate: 2/s}
  router:
    consume: scans
    to: events
    committed: end
    config: {session.timeout.ms: 6000, auto.commit.interval.ms: 1000}
  tracker: {consume: events, group: tracker, committed: end}
"""
WHOLE = "gateway -> group:tracker"
PAUSES = "steps=[{at: 1s, pause: router, for: 2s}, {at: 2500ms, pause: tracker, for: 2500ms}]"
HELD = "{at: 1s, fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS, clients: [router], for: 4s}"


def plan_with(*overrides: str, checks: tuple[str | dict, ...] = ()):
    stated = [check if isinstance(check, dict) else {"finally": check} for check in checks]
    expect = [{"id": f"check-{index}", **check} for index, check in enumerate(stated)]
    return make_plan({**read_document(CHAIN), "expect": expect}, None, overrides)


def run_with(*overrides: str, checks: tuple[str | dict, ...]):
    run = run_in_simulation(plan_with(*overrides, checks=checks), 1, "", is_hashing=False)
    return run, run.result.checks[: len(checks)]


def outcomes(checks) -> list[str]:
    return [check.outcome for check in checks]


@pytest.mark.thorough
def test_chain_covers_both_hops_and_its_account_names_each_service() -> None:
    limits = "delay(group:tracker) < 3s", f"delay({WHOLE}) < 3s", f"delay({WHOLE}) < 5s", f"delay({WHOLE}, p50) < 1s"
    run, checks = run_with(PAUSES, checks=limits)
    assert outcomes(checks) == ["holds", "violated", "holds", "holds"]
    account = run.result.accounts[0]
    assert account.wait_s == pytest.approx(checks[1].margin.figure, abs=0.002)
    assert [(part.subject, round(part.wait_s)) for part in account.parts if part.wait_s > 1] == [
        ("router", 2),
        ("tracker", 2),
    ]
    rows = [row for row in records_of(run) if row["client"] == "gateway"]
    assert max(row["arrived_s"] - row["sent_s"] for row in rows) == pytest.approx(account.wait_s, abs=0.002)


@pytest.mark.thorough
def test_table_keeps_the_wait_of_a_chain_that_holds(tmp_path) -> None:
    """In the first row, it is as long as the wait of a group."""
    file = tmp_path / "chain.yaml"
    file.write_text(f"{CHAIN}{PAUSES.replace('=', ': ')}\nexpect: [{{finally: 'delay({WHOLE}) < 9s'}}]")
    arguments = "--set", "duration=6s", "--vary", "steps/step-2/for=1ms,2500ms", "--jobs", "1", "--no-report"
    run_command.register(app := typer.Typer())
    output = CliRunner().invoke(app, [str(file), *arguments]).stdout
    assert "4.0 s" in next(line for line in output.splitlines() if line.startswith("2500ms"))


@pytest.mark.thorough
def test_account_includes_the_attempt_that_a_crash_ended() -> None:
    overrides = "clients/router/commit=after", f"steps=[{HELD}, {{at: 4s, kill: router, for: 1s}}]"
    run, checks = run_with(*overrides, checks=(f"delay({WHOLE}) < 5s",))
    account = run.result.accounts[0]
    assert outcomes(checks) == ["violated"]
    assert account.unexplained_s < 0.1
    assert [part.kind for part in account.parts if part.wait_s > 1] == ["rejected-again", "member-session"]


@pytest.mark.thorough
def test_account_names_a_config_under_its_prefix() -> None:
    overrides = "clients/router/config/producer.linger.ms=2000", "duration=3s"
    run, _ = run_with(*overrides, checks=(f"delay({WHOLE}) < 1s",))
    assert "producer.linger.ms=2000" in map(str, run.result.accounts[0].configs)


@pytest.mark.thorough
@pytest.mark.parametrize("library", ["java", "librdkafka"])
@pytest.mark.extended_except("java")
def test_account_tells_the_connections_of_a_copier_apart(library: str) -> None:
    timeout = "request.timeout.ms" if library == "java" else "socket.timeout.ms"
    topics = "{scans: {replicas: [[b1, b3]]}, events: {replicas: [[b2, b1]]}}"
    overrides = "cluster/brokers=3", f"cluster/topics={topics}", "steps=[{at: 1s, isolate: b2}]", "duration=4s"
    overrides += ("clients/tracker/config/request.timeout.ms=2000",)
    router = f"clients/router={{library: {library}, config: {{producer.{timeout}: 20000, consumer.{timeout}: 15000}}}}"
    run, _ = run_with(*overrides, router, checks=(f"delay({WHOLE}) < 5s",))
    account = run.result.accounts[0]
    of_router = {str(config) for part in account.parts for config in part.configs if config.owner == "router"}
    assert {config for config in of_router if timeout in config} == {f"producer.{timeout}=20000"}
    assert account.unexplained_s < 1


@pytest.mark.thorough
def test_record_that_never_arrives_breaks_any_percentile_of_a_scope_that_has_its_loss() -> None:
    late = {"always": f"delay({WHOLE}, p50) < 60s", "between": ["11s", "end"]}
    limits = f"delay({WHOLE}) < 60s", f"delay({WHOLE}, p1) < 60s", late
    run, checks = run_with(f"steps=[{HELD}, {{at: 4s, kill: router, for: 1s}}]", checks=limits)
    assert outcomes(checks) == ["violated", "violated", "holds"]
    assert checks[0].margin.is_endless
    assert "never reached group tracker" in checks[0].detail
    assert "enable.auto.commit=true" in map(str, run.result.accounts[0].configs)
    assert None in [row["arrived_s"] for row in records_of(run) if row["client"] == "gateway"]


ABORTING = (
    "clients/gateway={transactional-id: t, transaction: 1s, abort-every: 2}",
    "clients/router/config/isolation.level=read_committed",
)
KILLED_PRODUCER = ("steps=[{at: 1s, hold: gateway -> b1, apis: [Produce], for: 2s}, {at: 2s, kill: gateway, for: 2s}]",)
EXPIRING = (
    "clients/gateway/config={delivery.timeout.ms: 1500, request.timeout.ms: 1000}",
    f"steps=[{HELD.replace('router', 'gateway')}]",
)
SHARED = (
    "clients/tracker={group: null, committed: null, share-group: tracker, release: 30%}",
    "cluster/config={group.share.auto.offset.reset: earliest, share.coordinator.state.topic.num.partitions: 1}",
)
ENDINGS = {
    "aborted": (ABORTING, "holds", ""),
    "killed-producer": (KILLED_PRODUCER, "holds", ""),
    "late-reader": (("clients/tracker={committed: null, starts: 2s}",), "violated", "auto.offset.reset=latest"),
    "given-up": (EXPIRING, "violated", "gave up"),
    "dead": (("steps=[{at: 1s, kill: router}]",), "violated", ""),
    "cut-short": (("steps=[{at: 1s, kill: router}]", "overtime=false"), "unknown", "still waiting"),
    "no-reader": (("clients/tracker={joins-later: true}",), "unknown", "still on their way"),
    "share-group": (SHARED, "holds", ""),
}


@pytest.mark.thorough
@pytest.mark.parametrize(("overrides", "outcome", "detail"), ENDINGS.values(), ids=ENDINGS)
@pytest.mark.extended_except("aborted|given-up")
def test_only_records_that_should_arrive_decide_a_chain(overrides: tuple[str, ...], outcome: str, detail: str) -> None:
    _, (check,) = run_with("duration=6s", *overrides, checks=(f"delay({WHOLE}) < 30s",))
    assert check.outcome == outcome, check.detail
    assert detail in check.detail


@pytest.mark.thorough
def test_percentile_with_always_covers_its_scope_and_not_each_moment() -> None:
    """At 2 s, every record so far has waited for the pause."""
    early = {"always": "delay(group:router, p50) < 500ms", "between": ["0s", "2500ms"]}
    limits = {"always": "delay(group:router, p50) < 500ms"}, early, {"never": "delay(gateway, p99) > 1s"}
    _, checks = run_with("steps=[{at: 0s, pause: router, for: 2s}]", checks=limits)
    assert outcomes(checks) == ["holds", "violated", "holds"]


@pytest.mark.parametrize(
    ("check", "message"),
    [
        ("delay(router -> group:router) < 1s", "no chain connects router to router"),
        ("delay(tracker -> router) < 1s", "tracker is not a built-in producer"),
        ("delay(gateway -> group:trackr) < 1s", "did you mean tracker"),
        ("delay(gateway -> gateway) < 1s", "gateway is not a built-in consumer"),
        ("delay(gateway -> router -> tracker) < 1s", "only a chain's two ends"),
        ("delay(gateway -> ) < 1s", "only a chain's two ends"),
        ("delay(group:tracker, p9x) < 1s", "one percentile"),
        ("delay(group:tracker, p99, 5s) < 1s", "one percentile"),
        ("outage(group:tracker, p99) < 5s", "takes one name"),
        ({"always": "lag(group:tracker, p99) < 5"}, "takes one name"),
        ({"always": "members(tracker, 2) < 5"}, "takes one name"),
        ({"sometimes": f"delay({WHOLE}) > 1s"}, "use finally"),
    ],
)
def test_invalid_condition_is_rejected(check: str | dict, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        plan_with(checks=(check,))


@pytest.mark.parametrize(
    ("group", "written"), [("a,b", "a,b"), ("a(1)", "a(1)"), ("a, p99", "a, p99"), ("a) -> b", '"a) -> b"')]
)
def test_group_may_have_commas_and_brackets_in_its_name(group: str, written: str) -> None:
    document = read_document(CHAIN)
    document["clients"]["tracker"]["group"] = group
    document["cluster"]["brokers"] = 9
    limits = f"delay(group:{written}) < 1s", f'delay(gateway -> group:"{group}", p99) < 1s'
    document |= {"failures": ["broker-crash"], "expect": [{"finally": limit} for limit in limits]}
    plan = make_plan(document)
    direct, chained = (check.expression.terms[0] for check in plan.checks)
    assert (direct.subject, direct.options, chained.chain.end, chained.options) == (group, (), group, ("p99",))
    for variant in plan.scenario.variants:
        assert make_plan(document, variant).steps


def random_chain(rng: Random) -> dict:
    """Return one to three copiers of any kind in a row, with faults that delay, repeat or lose records."""
    document, length = read_document(CHAIN), rng.randint(1, 3)
    document["cluster"]["topics"] = {f"t{index}": {"partitions": 2} for index in range(length + 1)}
    member = {"committed": "end", "config": {"session.timeout.ms": 6000, "isolation.level": "read_committed"}}
    clients = {"gateway": {"produce": "t0", "rate": "3/s", "keys": rng.choice([None, 5])}}
    for index in range(length):
        kind = rng.choice(
            [{"transact": f"t{index}"}, {"consume": f"t{index}", "library": rng.choice(["java", "librdkafka"])}]
        )
        commit = {"commit": "after"} if "consume" in kind and rng.random() < 0.6 else {}
        clients[f"hop{index}"] = {**kind, **commit, **member, "to": f"t{index + 1}", "group": f"hop{index}"}
        clients[f"hop{index}"] |= {"work": rng.choice(["0s", "50ms"]), "instances": rng.randint(1, 2)}
    clients["tracker"] = {"consume": f"t{length}", "group": "tracker", **member}
    steps = []
    for name in rng.sample(sorted(clients), 2):
        at_ms = rng.randint(500, 5000)
        fault = rng.choice(["pause", "kill", "restart"] if name != "gateway" else ["pause"])
        steps.append({"at": f"{at_ms}ms", fault: f"one({name})", **({} if fault == "restart" else {"for": "2s"})})
        if name.startswith("hop") and fault == "kill":
            steps.append(
                {"at": f"{at_ms - 400}ms", "hold": f"{name} -> b1", "apis": ["Produce"], "for": "1s", "optional": True}
            )
    return {**document, "duration": "8s", "clients": clients, "steps": steps}


def nearest_rank(values: list[int], percent: int) -> float:
    return sorted(values)[ceil(len(values) * percent / 100) - 1] / 1e6


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(20))
@pytest.mark.extended_except("^[012]$")
def test_waits_equal_those_from_the_times_that_the_clients_report(seed: int) -> None:
    rng = Random(seed)
    document, percent = random_chain(rng), rng.choice([10, 50, 90, 99])
    terms = WHOLE, f"{WHOLE}, p{percent}", f"gateway, p{percent}", f"group:tracker, p{percent}"
    document["expect"] = [{"finally": f"delay({term}) < 200s"} for term in terms]
    run = run_in_simulation(make_plan(document), seed, "", is_hashing=False)

    def first_times(kind, matches, name_of=lambda value: value) -> dict[str, int]:
        events = [one for one in select(run.trace, kind) if matches(one.node) and "probe" not in one.event.value]
        return {name_of(one.event.value): one.time_us for one in reversed(events)}

    sent = first_times(RecordSent, lambda node: True)
    acknowledged = first_times(RecordAcknowledged, "gateway".__eq__)
    processed = first_times(RecordConsumed, "tracker".__eq__)
    arrived = first_times(RecordConsumed, "tracker".__eq__, lambda value: value.partition("@")[0])
    chain_us = [arrived[name] - sent[name] for name in arrived]
    checks = run.result.checks[: len(terms)]
    assert outcomes(checks[:2]) == ["holds" if acknowledged.keys() <= arrived.keys() else "violated"] * 2
    if checks[0].outcome == "holds":
        assert [check.margin.figure for check in checks[:2]] == [max(chain_us) / 1e6, nearest_rank(chain_us, percent)]
    for check, ends in (checks[2], acknowledged), (checks[3], processed):
        assert check.margin.figure == nearest_rank([ends[name] - sent[name] for name in ends], percent)
    rows = (row for row in records_of(run) if row["client"] == "gateway" and row["arrived_s"] is not None)
    assert [row["arrived_s"] - row["sent_s"] for row in rows] == pytest.approx(
        [(arrived[name] - sent[name]) / 1e6 for name in sorted(arrived)], abs=2e-6
    )
    for account in (account for account in run.result.accounts if account.harm and account.harm.path):
        assert sum(part.wait_s for part in account.parts) == pytest.approx(max(chain_us) / 1e6, abs=0.002)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("keys", "config"),
    [("group: late", "auto.offset.reset"), ("share-group: late", "group.share.auto.offset.reset")],
)
def test_reader_that_starts_after_a_record_is_named_with_its_own_config(keys, config) -> None:
    late = f"clients/late={{consume: events, {keys}, starts: 1s}}"
    _, (check,) = run_with(late, "duration=8s", checks=("delay(gateway -> group:late) < 20s",))
    assert f"group late started after it ({config}=latest)" in check.detail
