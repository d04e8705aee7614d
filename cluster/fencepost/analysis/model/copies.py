"""Which records a replica has and no other, and which acknowledged records a leader lacks.

Pure arithmetic over logs as runs of epochs. Where all logs end in the same run, only the longest has more.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping, Sequence

from fencepost.analysis.model.entities import Partition, Replica
from fencepost.analysis.model.epoch_runs import UNKNOWN_EPOCH, EpochRuns


def alone_ranges(partition: Partition) -> dict[str, list[int]]:
    """What each replica has and no other: [first offset, end, acknowledged records among it]. Without what is empty."""
    replicas = list(partition.replicas.values())
    found: dict[str, list[int]] = {}
    if all_in_one_run([replica.log for replica in replicas]):
        replicas.sort(key=lambda replica: replica.log.end)
        longest = replicas[-1]
        first = replicas[-2].log.end if len(replicas) > 1 else longest.log.end
        if first < longest.log.end:
            found[longest.node] = [first, longest.log.end, _acknowledged(partition, longest.log, first)]
        return found
    for replica in replicas:
        log = replica.log
        first = max((shared_end(log, other.log) for other in replicas if other is not replica), default=log.end)
        if first < log.end:
            found[replica.node] = [first, log.end, _acknowledged(partition, log, first)]
    return found


def doomed_ranges(partition: Partition, leader: Replica | None) -> dict[str, list[int]]:
    """What each replica will cut: [first offset, end] of records that its leader does not have."""
    found: dict[str, list[int]] = {}
    if leader is None:
        return found
    for name, replica in partition.replicas.items():
        first = shared_end(replica.log, leader.log)
        if first < replica.log.end:
            found[name] = [first, replica.log.end]
    return found


def all_in_one_run(logs: Sequence[EpochRuns]) -> bool:
    """Whether all logs end with records of the same epoch that begin at the same offset."""
    if not logs or not logs[0].starts:
        return False
    start, epoch = logs[0].starts[-1], logs[0].epochs[-1]
    return all(log.starts and log.starts[-1] == start and log.epochs[-1] == epoch for log in logs)


def shared_end(one: EpochRuns, other: EpochRuns) -> int:
    """Up to which offset two logs hold the same records."""
    end = min(one.end, other.end)
    if one.starts and one.starts[-1:] == other.starts[-1:] and one.epochs[-1] == other.epochs[-1]:
        return end
    different = one.first_difference(other, end)
    return end if different is None else different


def _acknowledged(partition: Partition, log: EpochRuns, first: int) -> int:
    """How many acknowledged records a log holds from `first` on."""
    held = 0
    for epoch, offsets in partition.acknowledged.items():
        if offsets[-1] >= first:
            for run_first, run_end, run_epoch in log.runs():
                if run_epoch == epoch and run_end > first:
                    held += bisect_left(offsets, run_end) - bisect_left(offsets, max(first, run_first))
    return held


def lost(partition: Partition, log: EpochRuns) -> Mapping[int, Sequence[int]]:
    """Acknowledged records that a leader's log lacks: offsets by epoch. What lies below its start was deleted."""
    missing: dict[int, list[int]] = {}
    for epoch, offsets in partition.acknowledged.items():
        if epoch == UNKNOWN_EPOCH:
            continue
        gone = [one for one in offsets[bisect_left(offsets, log.start) :] if log.epoch_at(one) != epoch]
        if gone:
            missing[epoch] = gone
    return missing
