"""Random schedules are determined by the seed, are valid, and stay within the loss budget."""

from __future__ import annotations

from pathlib import Path
from random import Random

import pytest

from fencepost.lab.quantities import parse_duration_us
from fencepost.scenario import (
    ExploredSeeds,
    Failure,
    ScenarioError,
    explored,
    make_plan,
    read_document,
    run_in_simulation,
)
from fencepost.scenario.explore.budget import COORDINATED_COUNTS, guarantees_of
from fencepost.scenario.explore.generate import ScheduleGenerator
from fencepost.scenario.explore.search import ProgramTrials
from fencepost.scenario.explore.trial import try_document
from fencepost.scenario.language.document import with_override
from fencepost.scenario.language.programs.program import Execution

SCENARIO = Path(__file__).resolve().parents[3] / "scenarios" / "leader-crash-acks-all.yaml"
DOCUMENT = read_document(SCENARIO.read_text())


@pytest.mark.thorough
def test_schedule_is_determined_by_seed() -> None:
    schedules = [explored(DOCUMENT, seed)["steps"] for seed in range(20)]
    assert schedules == [explored(DOCUMENT, seed)["steps"] for seed in range(20)]
    assert len({str(schedule) for schedule in schedules}) == 20


@pytest.mark.thorough
def test_all_fault_kinds_are_generated_and_schedules_are_valid() -> None:
    verbs = {step.verb for seed in range(300) for step in make_plan(explored(DOCUMENT, seed)).steps}
    assert verbs - {"", "heal"} == {
        "kill", "stop", "pause", "restart", "crash-loop", "power-off", "wipe",
        "isolate", "partition", "slow", "drop", "hold", "blackhole", "throttle", "duplicate", "reorder",
        "disk-slow", "clock", "fail", "lose-reply", "elect", "reassign",
    }  # fmt: skip


@pytest.mark.thorough
def test_scenario_too_short_or_without_topics_is_rejected() -> None:
    tiny = {"lab": "v1", "name": "tiny", "duration": "3s", "cluster": {"brokers": 3}}
    with pytest.raises(ScenarioError) as refused:
        explored(tiny, 1)
    assert [problem.partition(":")[0] for problem in refused.value.problems] == ["duration", "cluster/topics"]
    shortest = {**tiny, "duration": "4s", "cluster": {"topics": {"t": {"partitions": 1, "replication-factor": 1}}}}
    assert all(make_plan(explored(shortest, seed)).steps for seed in range(100))


def test_each_seed_uses_a_subset_of_fault_kinds() -> None:
    plan = make_plan(DOCUMENT)
    known = [tuple(ScheduleGenerator(plan, Random(seed), 40, 0).kinds) for seed in range(100)]
    assert sum(len(kinds) for kinds in known) / len(known) < 10
    assert len(set(known)) > 90, "almost every seed should use a different subset"


@pytest.mark.thorough
def test_faults_target_coordinators_only_if_workload_uses_them() -> None:
    copying = read_document((SCENARIO.parent / "exactly-once-under-kills.yaml").read_text())
    aimed = str([explored(copying, seed)["steps"] for seed in range(50)])
    assert "leader(__transaction_state-0)" in aimed
    assert "leader(__consumer_offsets-0)" in aimed
    assert "leader(__" not in str([explored(DOCUMENT, seed)["steps"] for seed in range(50)])
    checks = {check.id for check in make_plan(explored(copying, 1)).checks}
    assert {"copied-exactly-once", "transactions-atomic", "aborted-never-read", "no-stuck-lso"} <= checks


@pytest.mark.thorough
def test_schedules_stay_within_unclean_shutdown_budget() -> None:
    for seed in range(300):
        steps = explored(DOCUMENT, seed)["steps"]
        verbs = [key for step in steps for key in step if step[key] not in ("controllers", "active-controller")]
        losses = verbs.count("power-off") + verbs.count("wipe")
        if losses:
            assert losses == 1, "min.insync.replicas is 2, so one unclean shutdown is survived"
            assert not {"kill", "crash-loop"} & set(verbs), "to the controller these are unclean shutdowns as well"


@pytest.mark.parametrize(
    ("override", "expected"),
    [
        ("seed=1", (True, True, 1)),
        ("clients/p1/acks=1", (False, False, 1)),
        ("clients/p1/config={enable.idempotence: false}", (True, False, 1)),
        ("cluster/topics/orders/config/min.insync.replicas=1", (True, True, 0)),
        ("cluster/config={eligible.leader.replicas.enable: false}", (True, True, 0)),
        ("cluster/legacy={eligible-leader-replicas: none}", (True, True, 0)),
        ("cluster/topics/orders/replication-factor=1", (True, True, 0)),
        ("cluster/topics/orders/config/min.insync.replicas=3", (True, True, 2)),
        ("cluster/topics/orders/config/retention.ms=3000", (False, True, 1)),
        ("cluster/features={eligible.leader.replicas.version: 0}", (True, True, 0)),
        ("cluster/topics/orders/config/unclean.leader.election.enable=true", (False, False, 0)),
    ],
)
def test_guarantees_are_derived_from_configuration(override: str, expected: tuple[bool, bool, int]) -> None:
    promises = guarantees_of(make_plan(with_override(DOCUMENT, override)))
    assert (promises.no_lost_acks, promises.exactly_once_in_order, promises.losses_max) == expected


def test_checks_cover_only_guaranteed_properties() -> None:
    all_acks = [check.id for check in make_plan(explored(DOCUMENT, 1)).checks]
    one_ack = [check.id for check in make_plan(explored(with_override(DOCUMENT, "clients/p1/acks=1"), 1)).checks]
    assert "no-lost-acks" in all_acks
    assert "no-lost-acks" not in one_ack
    assert set(one_ack) < set(all_acks)


@pytest.mark.parametrize(("reset", "is_checked"), [("earliest", True), ("latest", False)])
def test_share_group_that_starts_at_the_latest_offset_may_skip_records(reset, is_checked):
    shares = read_document((SCENARIO.parent / "share-group-under-kills.yaml").read_text())
    document = with_override(shares, f"cluster/config/group.share.auto.offset.reset={reset}")
    checks = [check.id for check in make_plan(explored(document, 1)).checks]
    assert ("share-no-record-skipped" in checks, "share-acknowledgements-kept" in checks) == (is_checked, True)


def test_exploration_resumes_at_first_untried_seed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    seeds = ExploredSeeds(DOCUMENT)
    for seed, first_untried in [(2, 1), (3, 1), (1, 4), (6, 4), (4, 5)]:  # seeds finish in any order
        seeds.add(seed)
        assert ExploredSeeds(DOCUMENT).first_untried == first_untried, "progress should be saved after every seed"
    assert ExploredSeeds(with_override(DOCUMENT, "clients/p1/acks=1")).first_untried == 1, (
        "a changed scenario should start over"
    )


RESTART_WITH_BATCHES_IN_FLIGHT = """
lab: v2
name: restart
duration: 5s
cluster:
  controllers: 1
  profile: fast
  config: {min.insync.replicas: 2}
  topics: {orders: {replicas: [[b1, b2, b3]]}, copies: {replication-factor: 3}}
clients:
  shop: {produce: orders, rate: 20/s, config: {linger.ms: 0}}
  copier: {transact: orders, to: copies, rate: 2/s}
steps:
  - {id: hold, at: 2s, hold: b1 -> shop, for: 1s}
  - {id: crash, at: 2500ms, kill: brokers, for: 1s}
"""


@pytest.mark.thorough
@pytest.mark.extended
def test_duplicates_that_kafka_has_after_a_restart_are_no_failure():
    document = read_document(RESTART_WITH_BATCHES_IN_FLIGHT)
    trial = try_document({**document, "expect": explored(document, 1)["expect"]}, 1, "", is_hashing=False)
    assert "stored again: permitted, a broker that reloads a log" in trial.text
    assert trial.failure is None, trial.text


@pytest.mark.thorough
def test_some_seeds_interleave_events_unless_the_file_decides() -> None:
    times = {explored(DOCUMENT, seed)["cluster"].get("iteration-time") for seed in range(30)}
    assert times == {None, "200us", "1ms", "5ms"}
    pinned = with_override(DOCUMENT, "cluster/iteration-time=0s")
    assert {explored(pinned, seed)["cluster"]["iteration-time"] for seed in range(10)} == {"0s"}


def test_network_lets_a_broker_register_within_its_timeout() -> None:
    plan = make_plan(with_override(with_override(DOCUMENT, "cluster/profile=fast"), "cluster/controllers=3"))
    networks = [ScheduleGenerator(plan, Random(seed), 40, 0).network() for seed in range(200)]
    assert max(4 * sum(map(parse_duration_us, network.values())) for network in networks) == 200_000


def test_long_iteration_time_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="iteration-time: must be at most 10ms"):
        make_plan(with_override(DOCUMENT, "cluster/iteration-time=1s"))


def test_seeds_keep_the_settings_and_topics_of_the_file() -> None:
    document = with_override(DOCUMENT, "cluster/config={log.retention.hours: 48}")
    for seed in range(10):
        cluster = explored(document, seed)["cluster"]
        assert cluster["topics"] == document["cluster"]["topics"]
        assert cluster["config"] == {**dict.fromkeys(COORDINATED_COUNTS, 1), "log.retention.hours": 48}


@pytest.mark.thorough
def test_trials_of_programs_run_on_processes_with_the_users_consent(monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []

    def simulate(backend, plan, seed, replay):
        calls.append((backend, plan.execution))
        return run_in_simulation(plan, seed, replay)

    monkeypatch.setattr("fencepost.scenario.explore.trial.run_in", simulate)
    document = {"lab": "v2", "name": "tiny", "duration": "1s", "cluster": {"brokers": 1, "controllers": 1}}
    pool = ProgramTrials(Execution())
    assert [trial.seed for trial in pool.tries([(document, 7, "", False)])] == [7]
    assert calls == [("local", Execution())]
    assert pool.first_alike([document], 7, Failure()) is None, "a run on processes is not shrunk"
