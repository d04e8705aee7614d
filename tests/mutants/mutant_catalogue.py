"""Every mutant with its schedule. `caught_by` names an invariant, a check of the schedule or a broker assertion."""

from __future__ import annotations

from compaction_mutants import (
    compact_above_the_high_watermark,
    compact_the_active_segment,
    keep_the_older_of_two_values,
    remove_a_tombstone_at_once,
)
from connection_mutants import keep_a_dead_connection
from controller_mutants import (
    complete_a_reassignment_early,
    elect_from_outside_the_isr,
    forget_the_epochs_of_a_proposal,
    keep_a_fenced_broker_in_the_isr,
    keep_the_elr_for_good,
    keep_the_leader_epoch,
    respond_before_commit,
    trust_a_lost_log,
)
from coordinator_mutants import (
    commit_offsets_unreplicated,
    forget_producer_epochs,
    give_a_partition_to_two_members,
    ignore_the_generation_in_a_transaction,
    lose_a_marker,
    never_finish_loading,
    read_to_the_high_watermark,
    serve_aborted_records,
    take_commits_of_a_lost_member,
    write_markers_before_the_decision_is_durable,
)
from directory_mutants import promote_an_incomplete_copy, skip_a_batch_of_a_copy
from modern_group_mutants import (
    accept_a_stale_member_epoch,
    archive_at_a_lock_timeout,
    assign_before_the_revocation,
    assign_unreplicated,
    confirm_before_the_state_is_stored,
    ignore_the_delivery_limit,
    keep_the_target_when_a_member_leaves,
    release_the_locks_of_all_members,
)
from mutant_hunt import Mutant
from raft_mutants import (
    acknowledge_before_the_disk_has_it,
    campaign_without_asking,
    commit_an_old_term_by_counting,
    commit_what_one_voter_has,
    skip_the_sync_of_a_vote,
    vote_for_an_incomplete_log,
    vote_twice_in_a_term,
    win_with_a_minority,
)
from replication_mutants import (
    acknowledge_before_the_isr_has_it,
    append_a_response_twice,
    commit_below_min_isr,
    commit_over_a_silent_member,
    commit_what_the_leader_has,
    expand_the_isr_too_early,
    forget_producers_when_following,
    forget_the_flush,
    forget_the_flush_of_a_follower,
    ignore_sequence_numbers,
    read_above_the_high_watermark,
    shrink_the_isr_unconfirmed,
    truncate_nothing_on_divergence,
    truncate_to_the_high_watermark,
)
from transaction_v2_mutants import (
    add_only_the_first_partition,
    confirm_a_commit_after_a_timeout,
    keep_the_epoch_after_a_commit,
)
from voter_change_mutants import (
    campaign_as_an_observer,
    change_two_voters_at_once,
    change_voters_before_a_commit,
    commit_with_a_wiped_voter,
    vote_with_a_wiped_disk,
)

MUTANTS = (
    # the metadata quorum
    Mutant(vote_twice_in_a_term, "voters", "raft-one-vote-per-term"),
    Mutant(skip_the_sync_of_a_vote, "voters", "raft-terms-monotonic"),
    Mutant(vote_for_an_incomplete_log, "voter-left-behind", "raft-leader-completeness"),
    Mutant(acknowledge_before_the_disk_has_it, "voters", "raft-commits-held-by-majority"),
    Mutant(commit_an_old_term_by_counting, "busy-quorum", "raft-commits-held-by-majority"),
    Mutant(commit_what_one_voter_has, "voters", "raft-commits-held-by-majority"),
    Mutant(win_with_a_minority, "cut-off-controllers", "one-active-controller-per-epoch"),
    Mutant(campaign_without_asking, "returning-voter", "leader-undisturbed"),
    # a dynamic quorum
    Mutant(change_voters_before_a_commit, "hurried-operator", "raft-voter-change-after-commit", "voters"),
    Mutant(change_two_voters_at_once, "hurried-operator", "raft-one-voter-change-at-a-time", "voters"),
    Mutant(commit_with_a_wiped_voter, "new-disk", "raft-commits-held-by-majority", "voters"),
    Mutant(vote_with_a_wiped_disk, "new-disk", "raft-leader-elected-by-voters", "voters"),
    Mutant(campaign_as_an_observer, "new-disk", "raft-leader-elected-by-voters", "voters"),
    # the controller
    Mutant(forget_the_epochs_of_a_proposal, "stale-proposal", "leader-candidate-completeness"),
    Mutant(keep_a_fenced_broker_in_the_isr, "leader-crash", "valid-isr-and-elr"),
    Mutant(elect_from_outside_the_isr, "nobody-left", "leader-completeness"),
    Mutant(keep_the_leader_epoch, "leader-crash", "one-leader-per-epoch"),
    Mutant(trust_a_lost_log, "last-replica", "no-committed-record-lost-globally"),
    Mutant(complete_a_reassignment_early, "reassignment", "reassignment-waits-for-isr"),
    Mutant(keep_the_elr_for_good, "leader-crash", "valid-isr-and-elr"),
    Mutant(respond_before_commit, "minority-of-two-kinds", "leader-completeness"),
    # leaders
    Mutant(acknowledge_before_the_isr_has_it, "leader-crash", "acks-all-means-committed"),
    Mutant(commit_what_the_leader_has, "leader-crash", "leader-candidate-completeness"),
    Mutant(commit_over_a_silent_member, "silent-member", "weak-isr"),
    Mutant(commit_below_min_isr, "last-replica", "commit-needs-min-isr"),
    Mutant(shrink_the_isr_unconfirmed, "in-and-out-of-the-isr", "weak-isr"),
    Mutant(expand_the_isr_too_early, "late-joiner", "leader-candidate-completeness"),
    Mutant(read_above_the_high_watermark, "leader-crash", "consumers-below-high-watermark"),
    Mutant(forget_the_flush, "power-loss", "no-lost-acks", "flush"),
    # followers
    Mutant(truncate_to_the_high_watermark, "two-leader-crashes", "leader-completeness"),
    Mutant(truncate_nothing_on_divergence, "tail-of-a-deposed-leader", "log-matching"),
    Mutant(forget_the_flush_of_a_follower, "followers-lose-power", "no-lost-acks", "flush"),
    Mutant(append_a_response_twice, "no-faults", "replicas-identical-below-high-watermark"),
    # log directories
    Mutant(promote_an_incomplete_copy, "moving-replicas", "no-lost-acks", "directories"),
    Mutant(skip_a_batch_of_a_copy, "moving-replicas", "no-lost-acks", "directories"),
    # producers
    Mutant(ignore_sequence_numbers, "leader-crash", "no-duplicates"),
    Mutant(forget_producers_when_following, "leader-crash", "no-duplicates"),
    # compaction
    Mutant(keep_the_older_of_two_values, "compaction", "compaction-keeps-the-latest", "compaction"),
    Mutant(remove_a_tombstone_at_once, "compaction", "compaction-keeps-the-latest", "compaction"),
    Mutant(compact_above_the_high_watermark, "compaction", "compaction-keeps-the-latest", "compaction"),
    Mutant(compact_the_active_segment, "compaction", "compaction-keeps-the-latest", "compaction"),
    # groups and transactions
    Mutant(commit_offsets_unreplicated, "group-coordinator-crash", "committed-offsets-kept", "groups"),
    Mutant(never_finish_loading, "lone-member", "clients-recover", "groups"),
    Mutant(take_commits_of_a_lost_member, "lost-worker", "commits-fenced-by-generation", "groups"),
    Mutant(give_a_partition_to_two_members, "group-coordinator-crash", "one-owner-per-generation", "groups"),
    Mutant(
        write_markers_before_the_decision_is_durable,
        "transaction-decided-twice",
        "transactions-atomic",
        "transactions",
        first_seed=4,
    ),
    Mutant(lose_a_marker, "transaction-coordinator-crash", "no-stuck-lso", "transactions"),
    Mutant(forget_producer_epochs, "zombie-producer", "transactions-atomic", "transactions"),
    Mutant(ignore_the_generation_in_a_transaction, "frozen-copier", "copied-exactly-once", "shared-copiers"),
    Mutant(serve_aborted_records, "transaction-coordinator-crash", "aborted-never-read", "transactions"),
    Mutant(read_to_the_high_watermark, "transaction-coordinator-crash", "read-committed-below-lso", "transactions"),
    # connections
    Mutant(keep_a_dead_connection, "silent-connections", "metadata-converges"),
    # version 2 transactions
    Mutant(keep_the_epoch_after_a_commit, "late-commits", "transactions-atomic", "transactions"),
    Mutant(confirm_a_commit_after_a_timeout, "late-commits", "no-lost-acks", "transactions"),
    Mutant(add_only_the_first_partition, "late-commits", "no-stuck-lso", "transactions"),
    # KIP-848 groups
    Mutant(assign_before_the_revocation, "members-come-and-go", "one-owner-at-a-time", "kip-848"),
    Mutant(keep_the_target_when_a_member_leaves, "members-come-and-go", "every-partition-assigned", "kip-848"),
    Mutant(accept_a_stale_member_epoch, "members-come-and-go", "commits-fenced-by-member-epoch", "kip-848"),
    Mutant(assign_unreplicated, "rebalance-lost", "member-epochs-never-go-back", "kip-848"),
    # share groups
    Mutant(release_the_locks_of_all_members, "shared-partition", "share-locks-exclusive", "shares"),
    Mutant(ignore_the_delivery_limit, "shared-partition", "share-delivery-limit", "shares"),
    Mutant(archive_at_a_lock_timeout, "shared-partition", "share-no-record-skipped", "shares"),
    Mutant(confirm_before_the_state_is_stored, "share-state-lost", "share-acknowledgements-kept", "shares"),
)
"""Every mutant, grouped by the component that it breaks."""
