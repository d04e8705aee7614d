"""A log survives a power loss at every disk operation. CI runs a sample, and `make soak` the other cases."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from tests.mutants import power_loss_mutants as mutants
from tests.search.power_loss.operation_pairs import cases_of
from tests.search.power_loss.replica import Replica
from tests.search.power_loss.voter import Voter

from fencepost.base.errors import KafkaError

pytestmark = pytest.mark.thorough

CASES = {str(case): case for case in (*cases_of(Replica), *cases_of(Voter))}
SAMPLE = (
    "roll-roll-0",
    "move-roll-85",
    "compact-truncate-59",
    "snapshot-truncate_fully-75",
    "compact-delete_segments-63",
    "truncate-compact-23",
    "truncate-snapshot-25",
    "truncate_fully-move-40",
    *map(str, cases_of(Voter)),
)


@pytest.mark.extended_except(r"\[(?!truncate-compact-23)")
@pytest.mark.parametrize(
    "name", [name if name in SAMPLE else pytest.param(name, marks=pytest.mark.soak) for name in CASES]
)
def test_recovery_matches_the_model(name: str) -> None:
    assert CASES[name].run() > 0


def test_sample_interrupts_every_operation() -> None:
    assert {CASES[name].second for name in SAMPLE} == {*Replica.OPERATIONS, *Voter.OPERATIONS}


@pytest.mark.extended_except(r"\[(?!abandon|lose_an_unsynced|keep_a_snapshot)")
@pytest.mark.parametrize(
    ("plant", "name", "symptom"),
    [
        (mutants.reopen_a_finished_transaction, "truncate-compact-23", "open transactions"),
        (mutants.delete_segments_before_the_swap, "truncate-compact-23", "records are lost"),
        (mutants.keep_a_snapshot_beyond_the_log, "move-roll-85", "open transactions"),
        (mutants.lose_aborted_transactions, "compact-truncate-59", "aborted batches"),
        (mutants.lose_an_unsynced_epoch, "compact-truncate-59", "is damaged|wrong epoch"),
        (mutants.abandon_a_moved_log, "truncate_fully-move-40", "the log starts at 0"),
        (mutants.keep_a_log_that_a_snapshot_replaced, "vote-install_snapshot-8", "the voter recovers"),
    ],
)
def test_sample_finds_a_mutant(
    plant: Callable[[pytest.MonkeyPatch], None], name: str, symptom: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert name in SAMPLE
    plant(monkeypatch)
    with pytest.raises((AssertionError, KafkaError), match=symptom):
        CASES[name].run()
