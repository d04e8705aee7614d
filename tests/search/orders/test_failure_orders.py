"""A fixed sample of each enumeration passes, and the enumerations find the bugs that they were written for."""

from __future__ import annotations

import pytest
from tests.mutants.recovery_mutants import empty_voter_votes, trimmed_log_has_no_epoch, wait_only_after_a_heartbeat
from tests.search.orders.__main__ import main
from tests.search.orders.spaces import SPACES, try_case

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.server.replication.log_directory import LogDirectory

pytestmark = pytest.mark.thorough

PROMISE = "invariants/safeguards-keep-records"


@pytest.mark.extended_except(r"\[(?!3-(combined|coordinators|no-elr|reassignment|dynamic))")
@pytest.mark.parametrize("space", SPACES)
@pytest.mark.parametrize("cases", [3, pytest.param(15, marks=pytest.mark.soak)])
def test_sample_passes(space, cases):
    for number in SPACES[space].shuffled()[:cases]:
        _, trial = try_case(space, number)
        assert trial.failure is None, trial.text


def first_failure(space, start):
    trials = (try_case(space, number) for number in SPACES[space].shuffled()[start:300])
    return next((number, trial) for number, trial in trials if trial.failure is not None)


@pytest.mark.extended_except(r"\[(?!empty_voter|wait_only)")
@pytest.mark.parametrize(
    ("plant", "space", "start", "check"),
    [
        (wait_only_after_a_heartbeat, "min-isr-1", 4, PROMISE),
        (trimmed_log_has_no_epoch, "replicas", 19, PROMISE),
        (empty_voter_votes, "voters", 0, "entries-kept"),
    ],
)
def test_enumeration_finds_mutant(plant, space, start, check):
    """The cases before `start` are known to miss the bug."""
    with pytest.MonkeyPatch.context() as patch:
        plant(patch)
        number, trial = first_failure(space, start)
    assert check in trial.failure.checks, trial.text
    assert try_case(space, number)[1].failure is None


def test_loss_that_only_the_safeguards_cause_fails_its_case(monkeypatch):
    open_logs = LogDirectory.open_logs

    def open_without_records(directory, configs, wall_ms):
        if configs.flag(SAFEGUARDS):
            directory.disk.delete("orders-0")
            directory.high_watermarks.clear()
        open_logs(directory, configs, wall_ms)

    monkeypatch.setattr(LogDirectory, "open_logs", open_without_records)
    faults = [outage.faults for outage in SPACES["no-elr"].outages]
    _, trial = try_case("no-elr", faults.index(("wipe", "wipe", "kill")))
    assert trial.failure is not None
    assert "Without the safeguards, this fails: nothing" in trial.text


def test_command_continues_where_it_stopped(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    for _ in range(2):
        assert not main(["voters", "--cases", "2", "--jobs", "1"])
    assert "voters: tried 2 of 7,776 cases. 0 failed" in capsys.readouterr().out
    assert [path.read_text() for path in tmp_path.glob("runs/explored/*")] == ["5\n"]
