"""The workload that reads, writes and commits without transactions: a group's member that sends a copy of each record.

    auto-commit         It does not wait for its sends, so it can commit a record whose copy is only in its memory. A
    commit: before      send that fails is dropped. Spring's listener container commits `after-work`.
    commit: after-work
    commit: after       It commits when every copy is acknowledged. If a send fails, it exits without a commit.

A copy's name has those of its original and of the attempt, as in `p1-000123@router.7`. Its partition is that of its
key. Copies without a key take the partitions in turn.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Sequence
from typing import Any

from fencepost.base.own_clients import POISON
from fencepost.base.trace.events import RecordSent
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.keyed_records import name_of
from fencepost.scenario.workloads.group_consumers import RESTART_DELAY_S, GroupConsumer
from fencepost.scenario.workloads.libraries import error_name
from fencepost.scenario.workloads.records import Outgoing, copy_of
from fencepost.scenario.workloads.send_log import SendLog


class PlainCopier(GroupConsumer):
    """One member. Each start of its application has a new producer."""

    def __init__(self, target: Target, name: str, client: Client, seed: int) -> None:
        super().__init__(target, name, client, seed)
        self._log = SendLog(self, self._on_outcome)
        self._producer: Any = None
        self._attempts = 0
        self._send_problem = ""  # the first failed send since the application started
        self._last_copied_us = 0

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept clients with `consume` and `to`."""
        return client.is_plain_copier

    def abandon_pending(self, reason: str) -> None:
        """Report the copies that were still in flight."""
        self._log.abandon(reason)

    async def _consume(self, consumer: Any, client: Client) -> str:
        """Copy until the application exits. It closes its producer first, because closing a consumer may commit."""
        self._producer, self._send_problem = self.new_producer(client), ""
        await self._producer.start()
        problem = await super()._consume(consumer, client)
        await self._log.flush(self._producer)
        await self._producer.stop()
        return problem

    async def _process(self, consumer: Any, records: deque[Any], exit_s: float) -> bool:
        if not await super()._process(consumer, records, exit_s):
            return False
        await self._await_sends()
        return await self._survives_sends()

    async def _finish_record(self, record: Any) -> bool:
        self.report_processed(record)
        self._allow_time_for_backlog()
        is_skipped = (record.value or b"").startswith(POISON)
        if not is_skipped:
            await self._log.send(self._producer, lambda _: self._copy_of(record))
        if self.client.commit_each == "record":
            await self._await_sends()
        return await self._survives_sends()

    async def _commit_on_revoke(self, consumer: Any, unprocessed: Sequence[Any]) -> None:
        if not self._has_failed_batch:  # closing the consumer revokes, too
            await super()._commit_on_revoke(consumer, unprocessed)

    def _copy_of(self, record: Any) -> Outgoing:
        assert self.client.to is not None, "required by `accepts`"
        is_hashed = record.key is not None and not self.client.ignores_keys
        number = self.client.key_hash(record.key) if is_hashed else self._attempts
        self._attempts += 1
        name = f"{name_of(record)}@{self.name}.{self._attempts}"
        return copy_of(record, self.client.to, number % self._log.partitions, name)

    def _on_outcome(self, sent: RecordSent, error: BaseException | None) -> None:
        if error is not None and not self._send_problem:
            self._send_problem = f"cannot write to {sent.topic}-{sent.partition}: {error_name(error)}"

    @property
    def _has_failed_batch(self) -> bool:
        return self.client.commits_after_sends and bool(self._send_problem)

    async def _await_sends(self) -> None:
        if self.client.commits_after_sends and self._log.pending:
            self._is_busy = False  # a send that blocks forever is not progress
            await self._log.flush(self._producer)

    async def _survives_sends(self) -> bool:
        """Crash if a send has failed that the application must not drop. Return whether it continues."""
        if not self._has_failed_batch:
            return True
        self.fail(self._send_problem)
        await asyncio.sleep(RESTART_DELAY_S)
        return False

    def _allow_time_for_backlog(self) -> None:
        """At the end of a run, a new record does not use up the time to finish. Its copy would count as missing."""
        now_us = self.target.now_us()
        if self._is_busy:
            self.extend_recovery(min(now_us - self._last_copied_us, self.client.work + US_PER_SECOND))
        self._last_copied_us = now_us
