"""Which records a replica has and no other, and which it will truncate.

Pure arithmetic over logs as runs of epochs. Where all logs end in the same run, only the longest has more.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.model.entities import Partition, Replica
from fencepost.analysis.model.epoch_runs import EpochRuns


def alone_ranges(partition: Partition) -> dict[str, list[int]]:
    """What each replica has and no other: [first offset, end, acknowledged records among it]. Without what is empty."""
    replicas = list(partition.replicas.values())
    found: dict[str, list[int]] = {}
    if all_in_one_run([replica.log for replica in replicas]):
        replicas.sort(key=lambda replica: replica.log.end)
        longest = replicas[-1]
        first = replicas[-2].log.end if len(replicas) > 1 else longest.log.end
        if first < longest.log.end:
            found[longest.node] = [first, longest.log.end, partition.reported_acks.held_by(longest.log, first)]
        return found
    for replica in replicas:
        log = replica.log
        first = max((shared_end(log, other.log) for other in replicas if other is not replica), default=log.end)
        if first < log.end:
            found[replica.node] = [first, log.end, partition.reported_acks.held_by(log, first)]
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
