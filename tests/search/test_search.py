"""The search's seeds pass on correct brokers, expose two real bugs, and replay exactly."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest
from tests.mutants.controller_mutants import complete_a_reassignment_early
from tests.mutants.coordinator_mutants import ignore_the_generation_in_a_transaction, never_finish_loading
from tests.mutants.flusher_mutants import await_a_finished_sync, checkpoint_a_deleted_log
from tests.mutants.replication_mutants import commit_what_the_leader_has
from tests.search.__main__ import FIRST_UNSEARCHED, main, report
from tests.search.swarm import scenario_of, try_scenario, try_seed

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.features import BROKER_VERSIONS, DEFAULT_VERSION
from fencepost.runtime.sim import watchdog
from fencepost.scenario import ExploredSeeds, Trial, make_plan, read_document, try_document
from fencepost.scenario.explore.reproducer import recorded_failure

pytestmark = pytest.mark.thorough

SEEDS = range(1, 301)


def try_without_overtime(seed: int) -> Trial:
    """Heal at the seed's duration. Otherwise, a client that waits can prolong the run by five minutes."""
    return try_scenario(scenario_of(seed) | {"overtime": False}, seed)


@pytest.mark.extended_except(r"\[(?![2346]\])")
@pytest.mark.parametrize("seed", [*SEEDS[:8], *(pytest.param(seed, marks=pytest.mark.soak) for seed in SEEDS[8:40])])
def test_seed_passes(seed: int) -> None:
    trial = try_seed(seed)
    assert trial.failure is None, trial.text


@pytest.mark.extended
def test_each_setting_and_step_is_in_some_seeds_only() -> None:
    texts = [str(make_plan(scenario_of(seed)).document) for seed in SEEDS[:100]]
    settings = ("flush.ms", "segment.bytes", "compact", "retention.bytes", "log.dirs", "1ms", "combined", SAFEGUARDS)
    steps = (
        "create-topic",
        "delete-records",
        "reassign",
        "compression.type",
        "reused-by",
        "move-replica",
        "torn-write",
        "remove-controller",
        "rolling-restart",
    )
    clients = ("transact", "transactional-id", "share-group", "group.protocol", "group.instance.id")
    assert [
        name for name in (*settings, *steps, *clients) if {repr(name) in text for text in texts} != {True, False}
    ] == []


@pytest.mark.extended
def test_seeds_start_with_each_release_and_only_some_upgrade_it() -> None:
    documents = list(map(scenario_of, SEEDS[:150]))
    assert {one["cluster"].get("version", DEFAULT_VERSION) for one in documents} == {*BROKER_VERSIONS}
    oldest = [one for one in documents if one["cluster"].get("version") == BROKER_VERSIONS[0]]
    dedicated = [document for document in oldest if "combined" not in document["cluster"]]
    rolled = {frozenset(step["rolling-restart"] for step in one["steps"] if "version" in step) for one in dedicated}
    assert rolled == {frozenset(), frozenset({"brokers", "controllers"})}


@pytest.mark.soak
@pytest.mark.parametrize(
    ("plant", "symptom"), [(await_a_finished_sync, "SimHang"), (checkpoint_a_deleted_log, "state/log")]
)
def test_search_finds_a_real_bug(plant: Callable[[pytest.MonkeyPatch], None], symptom: str) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(watchdog, "CPU_S_MAX", 1.0)
        plant(patch)
        failed = (trial for trial in map(try_seed, SEEDS) if trial.failure is not None)
        found = next((one for one in failed if symptom in (one.failure.error, *one.failure.checks)), None)
    assert found is not None
    assert try_seed(found.seed).failure is None


@pytest.mark.extended
def test_client_that_does_not_recover_fails_its_seed(monkeypatch) -> None:
    never_finish_loading(monkeypatch)
    trial = try_without_overtime(next(seed for seed in SEEDS if "w1" in scenario_of(seed)["clients"]))
    assert trial.failure.checks == ("clients-recover",)


def test_transactions_are_checked_on_a_compacted_topic() -> None:
    document = next(
        one for one in map(scenario_of, SEEDS) if {"transactional-id", "tombstones"} <= one["clients"]["p1"].keys()
    )
    assert {"transactions-atomic", "aborted-never-read", "no-stuck-lso"} <= {one["id"] for one in document["expect"]}


def test_search_continues_after_a_failure_and_saves_it_for_an_exact_replay(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    commit_what_the_leader_has(monkeypatch)
    seeds = [seed for seed in SEEDS[:10] if scenario_of(seed)["cluster"]["iteration-time"] != "0s"][:2]
    assert report((try_seed(seed, is_hashing=True) for seed in seeds), ExploredSeeds({"name": "search"}))
    assert ": 2 failed." in capsys.readouterr().out
    saved = read_document(Path(f"runs/found/search-{seeds[0]}.yaml").read_text())
    again = try_document(saved, saved["seed"], "")
    assert again.trace_hash == saved["found"]["trace-hash"]
    assert again.failure == recorded_failure(make_plan(saved).scenario)


@pytest.mark.soak  # the report parses all of the server
def test_unreached_lists_only_functions_that_did_not_run(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    main(["--seeds", "1", "--unreached"])
    printed = capsys.readouterr().out
    assert "server/broker/security/oauthbearer.py:" in printed
    assert ": LogFlusher.run\n" not in printed
    assert ExploredSeeds({"name": "search"}).first_untried == FIRST_UNSEARCHED + 1


@pytest.mark.soak_except("26079")
@pytest.mark.extended
@pytest.mark.parametrize("seed", [26079, 26089])
def test_accepted_commit_is_not_taken_for_a_rejected_one_of_the_same_offset(seed: int, monkeypatch) -> None:
    monkeypatch.setattr("tests.search.settings.WITH_OTHER_RELEASE", 0)  # these seeds have that commit on the default
    trial = try_seed(seed)
    assert trial.failure is None, trial.text


@pytest.mark.extended_except(r"\[(?!follower's high)")
@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(27159, id="ISR change is confirmed before any broker has its metadata"),
        pytest.param(28251, id="follower's high watermark falls during a compaction"),
    ],
)
def test_seed_with_combined_nodes_raises_no_false_alarm(seed: int) -> None:
    assert scenario_of(seed)["cluster"]["combined"]
    trial = try_seed(seed)
    assert trial.failure is None, trial.text


@pytest.mark.extended
def test_search_finds_a_coordinator_that_accepts_a_replaced_copier() -> None:
    seeds = (seed for seed in SEEDS[81:] if "t2" in scenario_of(seed)["clients"])  # the earlier ones miss the bug
    with pytest.MonkeyPatch.context() as patch:
        ignore_the_generation_in_a_transaction(patch)
        trials = map(try_without_overtime, seeds)
        found = next(one for one in trials if one.failure and "copied-exactly-once" in one.failure.checks)
    assert try_without_overtime(found.seed).failure is None


@pytest.mark.extended
def test_search_finds_a_reassignment_that_completes_early(monkeypatch) -> None:
    complete_a_reassignment_early(monkeypatch)
    trials = (try_seed(seed) for seed in SEEDS[:40] if any("reassign" in step for step in scenario_of(seed)["steps"]))
    assert any(trial.failure and "reassignment-waits-for-isr" in trial.failure.checks for trial in trials)
