"""Faults that make a node refuse to start end with a result that says so, and a bug in a node still fails its run."""

from __future__ import annotations

import pytest
from tests.search.catalogue import CASES, try_case

from fencepost.scenario import make_plan
from fencepost.server.raft import storage

pytestmark = pytest.mark.thorough


@pytest.mark.extended_except(r"\[(?!wipe/|wipe-unseen/controllers)")
@pytest.mark.parametrize(
    ("name", "finding"),
    [
        ("wipe/controllers/all", "b1 exited: the metadata log of controller"),
        ("disk-lie/combined/all", "b1 exited: the metadata log of controller"),
        ("damage-metadata-empty/controllers/one", "c1 exited: the metadata quorum's file"),
        ("wipe-unseen/controllers/majority", "c3 exited: this controller's metadata log has diverged"),
        ("wipe-unseen/combined/majority", "does not fit this node's earlier entries"),
    ],
)
def test_result_names_the_node_that_halted(name, finding):
    _, trial = try_case(name)
    assert trial.failure is None, trial.text
    assert finding in " ".join(trial.text.split())


def test_operator_step_avoids_a_broker_whose_certificate_has_expired():
    _, trial = try_case("expire-certificate/brokers/one")
    assert trial.failure is None, trial.text
    assert "later-0" in trial.text


def test_log_that_a_bug_has_damaged_fails_the_run(monkeypatch):
    encode_header = storage.encode_header
    monkeypatch.setattr(storage, "encode_header", lambda *base: encode_header(*base)[::-1])
    _, trial = try_case("power-off/controllers/one")
    assert trial.failure.cause == "DamageDetected in raft/storage.py:_raise_corrupt"


def test_every_fault_has_a_valid_case():
    assert all(make_plan(document).steps for name, document in CASES.items() if name.endswith("/combined/majority"))
