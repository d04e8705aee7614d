"""Finds the records that only one replica has, and those that a replica will truncate.

These are pure functions of each log's leader epoch ranges.
"""

from __future__ import annotations

from operator import attrgetter

from fencepost.analysis.cluster.entities import ObservedPartition, ObservedReplica
from fencepost.analysis.cluster.epoch_runs import EpochRuns
from fencepost.analysis.logs.acknowledgements import Acknowledgements

_log_end_of = attrgetter("log.end")


def alone_ranges(partition: ObservedPartition, acknowledgements: Acknowledgements) -> dict[str, list[int]]:
    """Return [first offset, end offset, acknowledged count] for each replica with records that no other has."""
    replicas = sorted(partition.replicas.values(), key=_log_end_of, reverse=True)
    by_node: dict[str, list[int]] = {}
    if len(replicas) < 2:
        return by_node
    for replica in replicas:
        log, first = replica.log, 0
        for other in replicas:
            if first >= other.log.end or first >= log.end:
                break  # this log and the shorter ones cannot share more
            if other is not replica and (shared := shared_end(log, other.log)) > first:
                first = shared
        if first < log.end:
            by_node[replica.node] = [first, log.end, acknowledgements.held_by(partition.key, log, first)]
    return by_node


def doomed_ranges(partition: ObservedPartition, leader: ObservedReplica | None) -> dict[str, list[int]]:
    """Return [first offset, end offset] for each replica with records that the leader lacks, which it will truncate."""
    by_node: dict[str, list[int]] = {}
    if leader is None:
        return by_node
    for name, replica in partition.replicas.items():
        if replica is not leader and (first := shared_end(replica.log, leader.log)) < replica.log.end:
            by_node[name] = [first, replica.log.end]
    return by_node


def shared_end(log: EpochRuns, other: EpochRuns) -> int:
    """Return the end offset of the common prefix of two logs."""
    end = log.end if log.end < other.end else other.end
    if log.starts and other.starts and log.starts[-1] == other.starts[-1] and log.epochs[-1] == other.epochs[-1]:
        return end
    different = log.first_difference(other, end)
    return end if different is None else different
