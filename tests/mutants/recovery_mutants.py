"""Bugs in the safeguards' elections. They have no schedule, because `tests/search/orders` must find them."""

from __future__ import annotations

import pytest

from fencepost.base.ids import NO_EPOCH
from fencepost.server.controller import ReplicaLogs
from fencepost.server.storage import Log


def wait_only_after_a_heartbeat(patch: pytest.MonkeyPatch) -> None:
    """The wait for a replica counts from its last heartbeat, so it is over for one that has just registered."""

    def must_wait(logs: ReplicaLogs, _image, partition, reports, now_ms: int) -> bool:
        missing = set(partition.replicas) - set(reports)
        silences_ms = [now_ms - session.last_contact_ms for node, session in logs._sessions.all() if node in missing]
        is_restarting = any(silence_ms < 2 * logs._sessions.timeout_ms for silence_ms in silences_ms)
        return is_restarting or not missing.isdisjoint(partition.last_known_elr)

    patch.setattr(ReplicaLogs, "_must_wait", must_wait)


def trimmed_log_has_no_epoch(patch: pytest.MonkeyPatch) -> None:
    """A log whose records were all deleted reports no epoch, so it loses to a stale one."""

    def epoch_before(log: Log, offset: int) -> int:
        return log.epoch_for_offset(offset - 1) if offset > log.log_start_offset else NO_EPOCH

    patch.setattr(Log, "epoch_before", epoch_before)


def empty_voter_votes(patch: pytest.MonkeyPatch) -> None:
    """A voter that has lost its disk votes at once, as it does without the safeguards."""
    patch.setattr("fencepost.server.raft.settings.SAFEGUARDS", "unclean.leader.election.enable")  # a flag that is off
