"""Explain each anomaly that a client saw by an event of the trace that concerns that very record.

A configuration alone permits nothing here: acks=1 explains a loss only if a new leader started without the record
before it was committed, and retention only if the log start offset passed it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from fencepost.analysis.checks import contract
from fencepost.analysis.checks.contract import Circumstances, DiskFault, Permission, permission
from fencepost.analysis.checks.evidence import Evidence
from fencepost.analysis.checks.history import Finding
from fencepost.analysis.checks.history.versions import KeyVersions
from fencepost.analysis.checks.ledger import Batch
from fencepost.analysis.checks.loss_causes import LossCauses, first_permission
from fencepost.analysis.checks.observed_producers import is_retry
from fencepost.analysis.model.setting import TopicSetting
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import OffsetListed, RequestFailed
from fencepost.base.trace.faults import FaultHits
from fencepost.base.trace.groups import OffsetCommitAsked, OffsetCommitted, OffsetFetched, OffsetRemoved
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionDecided

_OFFSETS = "__consumer_offsets"
_TRANSACTIONS = "__transaction_state"

_Position = tuple[int, OffsetFetched | OffsetListed]


class Causes:
    """Explains the findings of one run whose brokers were traced."""

    def __init__(self, evidence: Evidence, versions: Mapping[str, KeyVersions], losses: LossCauses) -> None:
        self._evidence = evidence
        self._ledger = evidence.ledger
        self._setting = evidence.setting
        self._versions = versions
        self._losses = losses
        self._explainers: dict[str, Callable[[Finding], Permission | None]] = {
            **dict.fromkeys(("lost-write", "unseen", "vanished"), self._lost),
            **dict.fromkeys(("poll-skip", "int-poll-skip"), self._jumped),
            **dict.fromkeys(("nonmonotonic-poll", "int-nonmonotonic-poll"), self._rewound),
            "inconsistent-offsets": self._overwritten,
            "duplicate": self._duplicated,
            "moved": lambda finding: self._removed(finding, finding.offset),
            "nonmonotonic-send": self._reordered,
            "aborted-read": lambda finding: self._by_client(finding) or self._transaction_lost(finding),
            "group-skip": self._group_skipped,
            "group-repeat": self._group_repeated,
        }

    def explain(self, finding: Finding) -> Permission | None:
        """Return why a finding is permitted, or None if nothing explains it."""
        return self._explainers.get(finding.anomaly, self._by_client)(finding)

    def _by_client(self, finding: Finding) -> Permission | None:
        """Explain what needs no fault, such as a read_uncommitted consumer that sees an aborted record."""
        client = self._setting.client(finding.process)
        return permission(finding.anomaly, Circumstances(client, TopicSetting(), self._setting, DiskFault()))

    # --- producers ---------------------------------------------------------------------------------

    def _batches(self, finding: Finding, offset: int) -> list[Batch]:
        """Return the batches that may have held a finding's record at an offset: one, if it was acknowledged there."""
        found = self._ledger.at(finding.partition, offset)
        if finding.appended_us >= 0:
            return [one for one in found if one.appended_us == finding.appended_us] or found[-1:]
        versions = self._versions[finding.key]
        if versions.final_at.get(offset) == finding.value:
            found = [one for one in found if one.survives and one.log.removal is None]
        sender = versions.senders.get(finding.value)
        if sender is None:
            return found
        found = [one for one in found if one.appended_us >= sender.invoked_us]
        found = [one for one in found if one.event.client == sender.process] or found
        answered = [one for one in found if one.acknowledged_us is not None and one.appended_us <= sender.ended_us]
        if answered and (finding.key, finding.value, offset) in sender.sends:
            return [max(answered, key=lambda one: one.appended_us)]
        return found

    def _lost(self, finding: Finding) -> Permission | None:
        if finding.offset < 0:
            if self._setting.client(finding.process).acks != "0":
                sender = self._versions[finding.key].senders.get(finding.value)
                if sender is None:
                    return None
                return self._injected(finding, "DUPLICATE_SEQUENCE_NUMBER", sender.invoked_us, sender.ended_us)
            return contract.ACKS_0.because(f"no broker acknowledged {finding.value}")
        copies = () if finding.appended_us >= 0 else self._versions[finding.key].repeats.get(finding.value, ())
        causes = [self._removed(finding, offset) for offset in copies or [finding.offset]]
        return causes[0] if all(causes) else None

    def _removed(self, finding: Finding, offset: int) -> Permission | None:
        for batch in self._batches(finding, offset):
            if not batch.survives:
                found = self._dropped(batch, offset)
            else:
                found = self._losses.deleted(batch, offset, self._evidence.time_us)
                is_blocked = offset >= self._evidence.stable_offsets.get(batch.log.key, offset + 1)
                if found is None and (is_blocked or not self._ledger.is_visible(batch)):
                    found = self._transaction_lost(finding, 0 if is_blocked else batch.appended_us)
            if found is not None:
                return found
        return None

    def _dropped(self, batch: Batch, offset: int) -> Permission | None:
        if batch.survives and batch.log.removal is not None:
            return self._losses.rewritten(batch.log.key, offset, self._evidence.time_us)
        return self._losses.dropped(batch.log, batch.leader, offset, batch.event.acks)

    def _overwritten(self, finding: Finding) -> Permission | None:
        batches = self._ledger.at(finding.partition, finding.offset)
        return first_permission(self._dropped(batch, finding.offset) for batch in batches)

    def _transaction_lost(self, finding: Finding, since_us: int = 0) -> Permission | None:
        """Explain a transaction that hangs or has the wrong outcome: its state or its marker was lost."""
        if "transaction-verification" in self._setting.legacy:
            return contract.UNVERIFIED_TRANSACTION
        ended_early = first_permission(self._ended_early(batch) for batch in self._batches(finding, finding.offset))
        return ended_early or self._state_lost(
            lambda key: key.topic == _TRANSACTIONS or key == finding.partition, since_us
        )

    def _ended_early(self, batch: Batch) -> Permission | None:
        """Explain a transaction that got an earlier one's outcome after a fault had affected its producer's traffic."""
        marker, client = self._ledger.marker(batch), batch.event.client
        if marker is None or marker.event.producer_epoch != batch.event.producer_epoch:
            return None  # a timeout, a successor and protocol version 2 all raise the epoch
        past = [
            one for one in select(self._evidence.trace, TransactionDecided, FaultHits) if one.time_us <= marker.time_us
        ]
        requests = [
            (one.time_us, one.event) for one in past if isinstance(one.event, TransactionDecided) and one.node == client
        ]
        was_delayed = any(isinstance(one.event, FaultHits) and client in one.event.clients_hit for one in past)
        times_us = [at for at, request in requests if request.is_commit == marker.event.is_commit]
        if not was_delayed or not times_us or times_us[-1] > batch.appended_us:
            return None
        ending = "committed" if marker.event.is_commit else "aborted"
        return contract.LATE_END_TXN.because(
            f"an earlier request of {shown(client)} {ending} it {self._losses.at(marker.time_us)}"
        )

    def _state_lost(self, is_relevant: Callable[[TopicPartition], bool], since_us: int) -> Permission | None:
        logs = [log for key, logs in self._ledger.timeline.logs.items() if is_relevant(key) for log in logs]
        return first_permission(found for log in logs for found in self._losses.committed_losses(log, since_us))

    def _duplicated(self, finding: Finding) -> Permission | None:
        is_observed = finding.appended_us >= 0
        for original in self._batches(finding, finding.offset):
            for copy in self._batches(finding, finding.again_at):
                one, other = original.event, copy.event
                if not original.survives or not copy.survives or original.log is not copy.log:
                    if found := self._dropped(original, finding.offset) or self._dropped(copy, finding.again_at):
                        return found
                elif one.producer_id >= 0 and original is not copy and one.checksum == other.checksum:
                    # The broker should have recognized this retry, unless the batch took the producer's state with it.
                    deleted = self._losses.deleted(original, finding.offset, copy.appended_us)
                    return deleted or self._producer_expired(original, copy)
                elif one.producer_id < 0 and self._is_resent(finding, original, copy):
                    when = self._losses.at(copy.appended_us)
                    return contract.RETRIES.because(f"{shown(one.client)} resent it to {copy.leader.node} {when}")
        if is_observed:
            return contract.SENT_TWICE.because(f"the copy was appended {self._losses.at(finding.time_us)}")
        return None

    def _producer_expired(self, original: Batch, copy: Batch) -> Permission | None:
        """Expiry goes by record timestamps, and spares a producer with an open transaction."""
        period = original.appended_us, copy.appended_us
        limit_ms = self._ledger.timeline.configs.lowest("producer.id.expiration.ms", copy.leader.node, *period)
        if copy.event.transactional_id or copy.event.age_ms < limit_ms:
            return None
        retry = f"{shown(copy.event.client)} resent a batch that was {copy.event.age_ms:,} ms old"
        return contract.PRODUCER_EXPIRED.because(f"{retry} {self._losses.at(copy.appended_us)}")

    def _is_resent(self, finding: Finding, original: Batch, copy: Batch) -> bool:
        if original.event.client != copy.event.client or not is_retry(original, copy):
            return False
        if original.event.checksum == copy.event.checksum:
            return finding.offset - original.offsets[0] == finding.again_at - copy.offsets[0]
        # librdkafka builds a new batch for a retry. It cannot have been sent after the record's outcome was known.
        are_first = (finding.offset, finding.again_at) == (original.offsets[0], copy.offsets[0])
        if are_first and original.event.first_record != copy.event.first_record:
            return False
        sender = None if finding.appended_us >= 0 else self._versions[finding.key].senders.get(finding.value)
        is_unanswered = copy.acknowledged_us is None and copy.event.acks != 0
        return sender is None or copy.appended_us <= sender.ended_us or is_unanswered

    def _reordered(self, finding: Finding) -> Permission | None:
        """Explain a record whose predecessor in the order of sending is at the later offset `previous`."""
        for own in self._ledger.at(finding.partition, finding.offset):
            for other in self._ledger.at(finding.partition, finding.previous):
                if found := self._dropped(other, finding.previous) or self._dropped(own, finding.offset):
                    return found
                if own is not other and own.event.producer_id < 0 and self._was_retried(own, other):
                    event = f"an earlier batch of {shown(own.event.client)} arrived late"
                    return contract.RETRIES.because(f"{event}, {self._losses.at(other.appended_us)}")
        return None

    def _was_retried(self, overtaker: Batch, late: Batch) -> bool:
        """One connection preserves order, so overtaking takes a second connection or a failed request."""
        key = late.event.client, late.event.topic, late.event.partition
        return is_retry(overtaker, late) or any(
            (event.client, event.topic, event.partition) == key and at <= overtaker.appended_us
            for at, event in self._ledger.rejected
        )

    # --- consumers ---------------------------------------------------------------------------------

    def _positions(self, finding: Finding, above: int, up_to: int) -> list[_Position]:
        """Return the starting offsets in a range that a finding's consumer or its group was given, latest first."""
        clients = self._ledger.members.get((finding.consumer_group, finding.partition), {})
        return [
            (at, event)
            for at, event in reversed(self._ledger.positions[finding.partition])
            if at <= finding.time_us and above < event.offset <= up_to and event.client in (finding.process, *clients)
        ]

    def _jumps(self, finding: Finding, skipped: int, up_to: int) -> list[_Position]:
        """Return the positions that can explain a skip.

        A built-in consumer that had fetched the record, and got no assignment since, has only looked an offset up.
        """
        assignments_us = self._ledger.assignments_us
        holders = {
            fetch.client
            for at, fetch in self._ledger.fetches[finding.partition]
            if at <= finding.time_us
            and fetch.first_offset <= skipped <= fetch.last_offset
            and fetch.client in assignments_us
            and not any(at <= one <= finding.time_us for one in assignments_us[fetch.client])
        }
        positions = self._positions(finding, skipped, up_to)
        return [(at, one) for at, one in positions if isinstance(one, OffsetListed) or one.client not in holders]

    def _resumed(self, position: _Position) -> str:
        at, event = position
        place = f"{event.topic}-{event.partition} at offset {event.offset}"
        return f"{shown(event.client)} resumed {place} {self._losses.at(at)}"

    def _unavailable(self, finding: Finding, offset: int) -> Permission | None:
        """Explain why a consumer could not get the record at an offset."""
        batches = self._ledger.at(finding.partition, offset)
        deleted = first_permission(self._losses.deleted(batch, offset, finding.time_us) for batch in batches)
        return deleted or self._losses.rewritten(finding.partition, offset, finding.time_us)

    def _withheld(self, finding: Finding, offset: int) -> Permission | None:
        """Explain a skip. The loss of an earlier record at the offset does not, if the consumer fetched the new one."""
        clients = (finding.process, *self._ledger.members.get((finding.consumer_group, finding.partition), ()))
        batches = self._ledger.at(finding.partition, offset)
        held = [one for one in batches if one.appended_us <= finding.time_us]
        if len(held) < len(batches) and all(self._ledger.decision(one) is False for one in held):
            # The consumer passed a marker or an aborted record, whose offset was reused later.
            return self._losses.rewritten(finding.partition, offset, batches[-1].appended_us)
        for batch in batches[1:][-1:]:
            if any(
                batch.appended_us <= at <= finding.time_us
                and fetch.client in clients
                and fetch.first_offset <= offset <= fetch.last_offset
                and fetch.leader_epoch >= batch.event.leader_epoch
                for at, fetch in self._ledger.fetches[finding.partition]
            ):
                return self._losses.deleted(batch, offset, finding.time_us) or self._dropped(batch, offset)
        return self._unavailable(finding, offset) or self._commit_lost(finding, offset)

    def _commit_lost(self, finding: Finding, offset: int) -> Permission | None:
        """Explain a record that outlived its commit marker, and was aborted with its producer's next transaction."""
        if self._setting.client(finding.process).isolation == "read_committed":
            for batch in self._ledger.at(finding.partition, offset):
                marker = self._ledger.marker(batch)
                if marker is not None and marker.event.is_commit and self._ledger.is_visible(batch) is False:
                    return self._losses.dropped(batch.log, marker.leader, marker.event.offset)
        return None

    def _jumped(self, finding: Finding) -> Permission | None:
        skipped = self._versions[finding.key].expected_between(finding.previous, finding.offset)
        causes = [self._withheld(finding, offset) for offset in skipped]
        if causes and all(causes):
            return causes[0]
        for position in self._jumps(finding, max(skipped, default=finding.previous), finding.offset):
            if finding.subscribed:
                return contract.REBALANCE.because(self._resumed(position))
            if found := self._out_of_range(finding):
                return found.because(f"{found.event}; {self._resumed(position)}")
        return self._by_legacy(finding)

    def _rewound(self, finding: Finding) -> Permission | None:
        if finding.subscribed and (positions := self._positions(finding, -1, finding.offset)):
            return contract.REBALANCE.because(self._resumed(positions[0]))
        return self._out_of_range(finding) or self._by_legacy(finding)

    def _out_of_range(self, finding: Finding) -> Permission | None:
        """Explain why a consumer could not continue after `previous`, so that auto.offset.reset applied."""
        following = self._versions[finding.key].expected_between(finding.previous, finding.offset)[:1]
        found = first_permission(self._unavailable(finding, offset) for offset in (finding.previous + 1, *following))
        return found or self._unavailable(finding, finding.previous) or self._reset_by_fault(finding)

    def _reset_by_fault(self, finding: Finding) -> Permission | None:
        """Explain a consumer's latest reset by an error that was injected after it had fetched `previous`."""
        resets_us = [at for at, one in self._positions(finding, -1, finding.offset) if isinstance(one, OffsetListed)]
        fetches = [(at, one) for at, one in self._ledger.fetches[finding.partition] if one.client == finding.process]
        before = [(at, one) for at, one in fetches if resets_us and at < resets_us[0]]
        if not before or not before[-1][1].first_offset <= finding.previous <= before[-1][1].last_offset:
            return None
        return self._injected(finding, "OFFSET_OUT_OF_RANGE", before[-1][0], resets_us[0])

    def _injected(self, finding: Finding, error: str, since_us: int, until_us: int) -> Permission | None:
        for traced in select(self._evidence.trace, RequestFailed):
            event = traced.event
            assert isinstance(event, RequestFailed)
            is_match = event.injected and (event.client, event.error) == (finding.process, error)
            if is_match and since_us <= traced.time_us <= until_us:
                return contract.INJECTED_ERROR.because(f"{traced.node} sent {error} {self._losses.at(traced.time_us)}")
        return None

    def _by_legacy(self, finding: Finding) -> Permission | None:
        """Without fencing, a consumer does not notice that a new leader's log differs."""
        logs = self._ledger.timeline.logs.get(finding.partition, ())
        return self._by_client(finding) if any(len(log.leaders) > 1 for log in logs) else None

    def _group_repeated(self, finding: Finding) -> Permission | None:
        members = self._ledger.members[finding.consumer_group, finding.partition]
        deliveries = sum(
            fetch.first_offset <= finding.offset <= fetch.last_offset and fetch.client in members
            for _, fetch in self._ledger.fetches[finding.partition]
        )
        positions = self._positions(finding, -1, finding.offset)
        return contract.REDELIVERY.because(self._resumed(positions[0])) if deliveries > 1 and positions else None

    def _group_skipped(self, finding: Finding) -> Permission | None:
        """Explain a record that a group did not process. The next one that it did is at `again_at`."""
        if found := self._withheld(finding, finding.offset):
            return found
        for position in self._jumps(finding, finding.offset, finding.again_at):
            is_reset = isinstance(position[1], OffsetListed)
            if (
                found := self._reset(finding, position)
                if is_reset
                else self._committed_ahead(finding, position[1].offset) or self._stale_commit(finding, position)
            ):
                return found.because("; ".join(filter(None, (found.event, self._resumed(position)))))
        if not self._setting.client(finding.process).group:  # observed: the finding consists of its own request
            return contract.CONSUMER_MOVED.because(
                f"it requested offset {finding.again_at} {self._losses.at(finding.time_us)}"
            )
        # No member need have resumed from the group's last commit.
        return self._committed_ahead(finding, finding.again_at) if finding.time_us == self._evidence.time_us else None

    def _stale_commit(self, finding: Finding, position: _Position) -> Permission | None:
        """Explain a committed offset that follows a record which a member had fetched before the log lost it."""
        last, members = position[1].offset - 1, self._ledger.members[finding.consumer_group, finding.partition]
        reused_us = max((one.appended_us for one in self._ledger.at(finding.partition, finding.offset)), default=0)
        for at, fetch in self._ledger.fetches[finding.partition]:
            if at < reused_us and fetch.client in members and fetch.first_offset <= last <= fetch.last_offset:
                return self._losses.rewritten(finding.partition, finding.offset, reused_us)
        return None

    def _reset(self, finding: Finding, position: _Position) -> Permission | None:
        """Explain a jump to the log end. The coordinator must not have forgotten a committed offset without cause."""
        reset_us, group = position[0], finding.consumer_group
        events = self._ledger.commits[group, finding.partition]
        changes = [one for one in events if isinstance(one.event, OffsetCommitted | OffsetRemoved)]
        responses = [
            (at, event)
            for at, event in self._ledger.positions[finding.partition]
            if at <= reset_us and isinstance(event, OffsetFetched) and event.client == position[1].client
        ]
        if not responses or responses[-1][1].offset >= 0:
            return contract.RESET_TO_LATEST
        last = next((one for one in reversed(changes) if one.time_us <= responses[-1][0]), None)
        if last is None:
            return contract.RESET_TO_LATEST.because(f"group {shown(group)} had not committed an offset")
        if isinstance(last.event, OffsetRemoved):
            fate = "expired" if last.event.reason == "expired" else "was deleted"
            return contract.RESET_TO_LATEST.because(
                f"the offset of group {shown(group)} {fate} {self._losses.at(last.time_us)}"
            )
        return self._state_lost(lambda key: key.topic == _OFFSETS, last.time_us)

    def _committed_ahead(self, finding: Finding, offset: int) -> Permission | None:
        for traced in self._ledger.commits[finding.consumer_group, finding.partition]:
            event = traced.event
            if isinstance(event, OffsetCommitAsked) and event.offset == offset:
                client = self._setting.client(event.client)
                commit = f"{shown(event.client)} committed offset {event.offset} {self._losses.at(traced.time_us)}"
                if client.group != finding.consumer_group:
                    return contract.CONSUMER_MOVED.because(commit)
                if client.commit == "before":
                    return contract.EARLY_COMMIT.because(commit)
        return None
