"""Every invariant by name, and those that are checked in every run."""

from __future__ import annotations

import sys
from collections.abc import Mapping

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.invariants.catalogue.aborted_never_read import AbortedNeverRead
from fencepost.analysis.invariants.catalogue.acks_all_means_committed import AcksAllMeansCommitted
from fencepost.analysis.invariants.catalogue.clients_recover import ClientsRecover
from fencepost.analysis.invariants.catalogue.commit_needs_min_isr import CommitNeedsMinIsr
from fencepost.analysis.invariants.catalogue.commits_fenced_by_generation import CommitsFencedByGeneration
from fencepost.analysis.invariants.catalogue.commits_fenced_by_member_epoch import CommitsFencedByMemberEpoch
from fencepost.analysis.invariants.catalogue.committed_offsets_kept import CommittedOffsetsKept
from fencepost.analysis.invariants.catalogue.compaction_keeps_the_latest import CompactionKeepsTheLatest
from fencepost.analysis.invariants.catalogue.consistent_read import ConsistentRead
from fencepost.analysis.invariants.catalogue.consumers_below_high_watermark import ConsumersBelowHighWatermark
from fencepost.analysis.invariants.catalogue.copied_at_least_once import CopiedAtLeastOnce
from fencepost.analysis.invariants.catalogue.copied_exactly_once import CopiedExactlyOnce
from fencepost.analysis.invariants.catalogue.epochs_never_go_back import EpochsNeverGoBack
from fencepost.analysis.invariants.catalogue.every_partition_assigned import EveryPartitionAssigned
from fencepost.analysis.invariants.catalogue.every_send_answered import EverySendAnswered
from fencepost.analysis.invariants.catalogue.high_watermark_monotonic_per_epoch import HighWatermarkMonotonic
from fencepost.analysis.invariants.catalogue.isr_has_all_committed import IsrHasAllCommitted
from fencepost.analysis.invariants.catalogue.leader_candidate_completeness import LeaderCandidateCompleteness
from fencepost.analysis.invariants.catalogue.leader_completeness import LeaderCompleteness
from fencepost.analysis.invariants.catalogue.leader_in_isr import LeaderInIsr
from fencepost.analysis.invariants.catalogue.log_matching import LogMatching
from fencepost.analysis.invariants.catalogue.log_start_needs_deletion import LogStartNeedsDeletion
from fencepost.analysis.invariants.catalogue.member_epochs_never_go_back import MemberEpochsNeverGoBack
from fencepost.analysis.invariants.catalogue.metadata_converges import MetadataConverges
from fencepost.analysis.invariants.catalogue.metadata_log_matching import MetadataLogMatching
from fencepost.analysis.invariants.catalogue.min_isr_recovery_quorum import MinIsrRecoveryQuorum
from fencepost.analysis.invariants.catalogue.no_committed_record_lost_globally import CommittedKeptSomewhere
from fencepost.analysis.invariants.catalogue.no_duplicates import NoDuplicates
from fencepost.analysis.invariants.catalogue.no_lost_acks import NoLostAcks
from fencepost.analysis.invariants.catalogue.no_stuck_lso import NoStuckLso
from fencepost.analysis.invariants.catalogue.one_active_controller_per_epoch import OneActiveControllerPerEpoch
from fencepost.analysis.invariants.catalogue.one_leader_per_epoch import OneLeaderPerEpoch
from fencepost.analysis.invariants.catalogue.one_owner_at_a_time import OneOwnerAtATime
from fencepost.analysis.invariants.catalogue.one_owner_per_generation import OneOwnerPerGeneration
from fencepost.analysis.invariants.catalogue.per_key_order import PerKeyOrder
from fencepost.analysis.invariants.catalogue.per_partition_order import PerPartitionOrder
from fencepost.analysis.invariants.catalogue.raft_commit_index_monotonic import RaftCommitIndexMonotonic
from fencepost.analysis.invariants.catalogue.raft_commits_held_by_majority import RaftCommitsHeldByMajority
from fencepost.analysis.invariants.catalogue.raft_leader_completeness import RaftLeaderCompleteness
from fencepost.analysis.invariants.catalogue.raft_leader_elected_by_voters import RaftLeaderElectedByVoters
from fencepost.analysis.invariants.catalogue.raft_one_vote_per_term import RaftOneVotePerTerm
from fencepost.analysis.invariants.catalogue.raft_one_voter_change_at_a_time import RaftOneVoterChangeAtATime
from fencepost.analysis.invariants.catalogue.raft_terms_monotonic import RaftTermsMonotonic
from fencepost.analysis.invariants.catalogue.raft_voter_change_after_commit import RaftVoterChangeAfterCommit
from fencepost.analysis.invariants.catalogue.read_committed_below_lso import ReadCommittedBelowLso
from fencepost.analysis.invariants.catalogue.reassignment_waits_for_isr import ReassignmentWaitsForIsr
from fencepost.analysis.invariants.catalogue.replicas_identical_below_high_watermark import ReplicasIdentical
from fencepost.analysis.invariants.catalogue.replication_quorum_superset import MaximalIsrCovers
from fencepost.analysis.invariants.catalogue.safeguards_keep_records import SafeguardsKeepRecords
from fencepost.analysis.invariants.catalogue.share_acknowledgements_kept import ShareAcknowledgementsKept
from fencepost.analysis.invariants.catalogue.share_delivery_limit import ShareDeliveryLimit
from fencepost.analysis.invariants.catalogue.share_locks_exclusive import ShareLocksExclusive
from fencepost.analysis.invariants.catalogue.share_no_record_skipped import ShareNoRecordSkipped
from fencepost.analysis.invariants.catalogue.single_value_per_offset import SingleValuePerOffset
from fencepost.analysis.invariants.catalogue.transactions_atomic import TransactionsAtomic
from fencepost.analysis.invariants.catalogue.valid_fetcher import OneWriterPerLog
from fencepost.analysis.invariants.catalogue.valid_isr_and_elr import ValidIsrAndElr
from fencepost.analysis.invariants.catalogue.weak_isr import WeakIsr
from fencepost.analysis.invariants.catalogue.worked_at_least_once import WorkedAtLeastOnce
from fencepost.analysis.invariants.catalogue.worked_at_most_once import WorkedAtMostOnce
from fencepost.analysis.invariants.invariant import Invariant

_WHITE_BOX: tuple[type[Invariant], ...] = (
    OneLeaderPerEpoch,
    OneActiveControllerPerEpoch,
    HighWatermarkMonotonic,
    EpochsNeverGoBack,
    LeaderCompleteness,
    LeaderCandidateCompleteness,
    LogMatching,
    MetadataLogMatching,
    MaximalIsrCovers,
    CommittedKeptSomewhere,
    MinIsrRecoveryQuorum,
    ConsistentRead,
    ValidIsrAndElr,
    LeaderInIsr,
    OneWriterPerLog,
    WeakIsr,
    CommitNeedsMinIsr,
    AcksAllMeansCommitted,
    ConsumersBelowHighWatermark,
    RaftTermsMonotonic,
    RaftOneVotePerTerm,
    RaftCommitsHeldByMajority,
    RaftLeaderCompleteness,
    RaftCommitIndexMonotonic,
    EverySendAnswered,
    MetadataConverges,
)

WHITE_BOX = tuple(invariant.name for invariant in _WHITE_BOX)
"""The broker invariants that every run checks. A violation is a bug unless the configuration permits the loss."""

_OF_DYNAMIC_QUORUM: tuple[type[Invariant], ...] = (
    RaftOneVoterChangeAtATime,
    RaftVoterChangeAfterCommit,
    RaftLeaderElectedByVoters,
)

_OF_SAFEGUARDS: tuple[type[Invariant], ...] = (SafeguardsKeepRecords,)

OF_CONTROLLERS: tuple[type[Invariant], ...] = (
    OneActiveControllerPerEpoch,
    RaftTermsMonotonic,
    RaftOneVotePerTerm,
    RaftCommitsHeldByMajority,
    RaftLeaderCompleteness,
    RaftCommitIndexMonotonic,
    *_OF_DYNAMIC_QUORUM,
)
"""The invariants that read no broker's events."""

_NAMED: tuple[type[Invariant], ...] = (
    NoLostAcks,
    NoDuplicates,
    PerPartitionOrder,
    PerKeyOrder,
    SingleValuePerOffset,
    ReplicasIdentical,
    IsrHasAllCommitted,
    LogStartNeedsDeletion,
    ReassignmentWaitsForIsr,
    OneOwnerPerGeneration,
    OneOwnerAtATime,
    EveryPartitionAssigned,
    MemberEpochsNeverGoBack,
    CommittedOffsetsKept,
    CommitsFencedByGeneration,
    CommitsFencedByMemberEpoch,
    WorkedAtLeastOnce,
    WorkedAtMostOnce,
    ShareNoRecordSkipped,
    ShareAcknowledgementsKept,
    ShareLocksExclusive,
    ShareDeliveryLimit,
    TransactionsAtomic,
    AbortedNeverRead,
    ReadCommittedBelowLso,
    NoStuckLso,
    CopiedAtLeastOnce,
    CopiedExactlyOnce,
    CompactionKeepsTheLatest,
    ClientsRecover,
)
"""The invariants that a scenario requests by name."""

_ABOUT_BROKERS = (
    ReplicasIdentical,
    IsrHasAllCommitted,
    LogStartNeedsDeletion,
    ReassignmentWaitsForIsr,
    OneOwnerPerGeneration,
    OneOwnerAtATime,
    EveryPartitionAssigned,
    MemberEpochsNeverGoBack,
    CommitsFencedByGeneration,
    CommitsFencedByMemberEpoch,
    ShareAcknowledgementsKept,
    ShareLocksExclusive,
    ShareDeliveryLimit,
    ReadCommittedBelowLso,
)
"""Those of `_NAMED` that test the brokers and not an application."""

INVARIANTS: Mapping[str, type[Invariant]] = {
    invariant.name: invariant for invariant in (*_WHITE_BOX, *_OF_DYNAMIC_QUORUM, *_OF_SAFEGUARDS, *_NAMED)
}
"""Every invariant by its name."""


def white_box_of(setting: Setting) -> tuple[str, ...]:
    """Return the broker invariants that a run on a cluster checks."""
    return (
        *(invariant.name for invariant in _OF_SAFEGUARDS if setting.has_safeguards),  # first, as others follow from it
        *WHITE_BOX,
        *(invariant.name for invariant in _OF_DYNAMIC_QUORUM if setting.has_dynamic_quorum),
    )


def markdown() -> str:
    """Return the tables of docs/reference/invariants.md."""
    lines = ["## On applications", "", "| Checked on request | Requires that | Evidence |", "| --- | --- | --- |"]
    on_applications = [invariant for invariant in _NAMED if invariant not in (ClientsRecover, *_ABOUT_BROKERS)]
    lines += [
        f"| `{invariant.name}` | {_requirement(invariant)} | {invariant.subject.noun}s |"
        for invariant in on_applications
    ]
    lines += ["", "## On brokers and controllers"]
    tables: dict[str, tuple[type[Invariant], ...]] = {
        "Checked in every run": _WHITE_BOX,
        "Checked with a [dynamic quorum](operations.md#the-metadata-quorum)": _OF_DYNAMIC_QUORUM,
        "Checked with the [safeguards](behavior.md#safeguards)": _OF_SAFEGUARDS,
        "Checked on request": _ABOUT_BROKERS,
    }
    for heading, invariants in tables.items():
        lines += ["", f"{heading}: " + ", ".join(f"`{invariant.name}`" for invariant in invariants) + "."]
    return "\n".join(lines)


def _requirement(invariant: type[Invariant]) -> str:
    """Return the rule that the first line of an invariant's module states."""
    docstring = sys.modules[invariant.__module__].__doc__ or ""
    name, _, requirement = docstring.splitlines()[0].partition(": ")
    assert invariant.name == name, f"{invariant.__module__} does not begin with {invariant.name}"
    return requirement.rstrip(".")
