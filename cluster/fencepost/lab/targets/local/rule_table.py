"""Keeps the link and node rules of the active faults, and sends them to the nodes that apply them."""

from __future__ import annotations

import asyncio
import shutil
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

from fencepost.lab.errors import LabError
from fencepost.lab.targets.local.hit_collector import HitCollector
from fencepost.lab.targets.local.rpc import NodeCalls
from fencepost.runtime.faulty_disk import DiskRule
from fencepost.runtime.links import LinkRule
from fencepost.runtime.node_rules import NodeRule
from fencepost.server.request_faults import RequestRule


class RuleTable:
    """A node always receives all of its rules, so one that has missed an update catches up with the next.

    `awake` returns the nodes that can respond. With `shares_files`, they have a common file system.
    """

    def __init__(
        self,
        calls: NodeCalls,
        collector: HitCollector,
        *,
        awake: Callable[[], Sequence[str]],
        is_stopping: Callable[[str], bool],
        log_remedy: Callable[[str], str],
        shares_files: bool,
    ) -> None:
        self.ends_s: dict[str, float] = {}
        """When the nodes themselves end a fault, in seconds since 1970."""
        self._calls = calls
        self._collector = collector
        self._awake = awake
        self._is_stopping = is_stopping
        self._log_remedy = log_remedy
        self._shares_files = shares_files
        self._link_rules: dict[str, tuple[LinkRule, ...]] = {}
        self._node_rules: dict[str, tuple[NodeRule, ...]] = {}
        self._outdated: dict[str, None] = {}  # nodes that have not confirmed the latest update
        self._is_replacing = False
        self._ledgers: Path | None = None

    @property
    def link_rules(self) -> tuple[LinkRule, ...]:
        """The link rules of all faults."""
        return tuple(rule for rules in self._link_rules.values() for rule in rules)

    def rules_of(self, node: str) -> tuple[NodeRule, ...]:
        """Return a node's disk, clock and request rules."""
        return tuple(rule for rules in self._node_rules.values() for rule in rules if rule.node == node)

    def disk_errors_of(self, node: str) -> list[str]:
        """Return the IDs of the faults that make a node's disk operations fail."""
        return [
            fault
            for fault, rules in self._node_rules.items()
            if any(
                isinstance(rule, DiskRule) and rule.node == node and rule.kind not in ("slow", "lie") for rule in rules
            )
        ]

    async def set_link_rules(self, rule_id: str, rules: Sequence[LinkRule]) -> None:
        """Replace the link rules that have an ID. Raises LabError."""
        if rules:
            self._link_rules[rule_id] = tuple(rules)
        else:
            self._link_rules.pop(rule_id, None)
        await self.push(self._awake())

    async def set_node_rules(self, rule_id: str, rules: Sequence[NodeRule]) -> None:
        """Replace the node rules that have an ID. Raises LabError."""
        before = self._node_rules.pop(rule_id, ())
        if rules:
            self._node_rules[rule_id] = tuple(map(self._with_ledger, rules))
        await self.push([*self._outdated, *(rule.node for rule in (*before, *rules))])
        if not rules and self._ledgers is not None:  # a Python script may reuse the ID
            _ledger_file(self._ledgers, rule_id).unlink(missing_ok=True)

    async def clear(self) -> None:
        """Remove all rules. Raises LabError."""
        if self._link_rules or self._node_rules:
            self.discard()
            await self.push(self._awake())

    def discard(self) -> None:
        """Remove all rules from this table, but not from the nodes."""
        self._link_rules.clear()
        self._node_rules.clear()

    @asynccontextmanager
    async def replacing(self) -> AsyncIterator[None]:
        """Send all changes together at the end, so that no rule that the nodes have is lifted in between."""
        self._is_replacing = True
        try:
            yield
        finally:
            self._is_replacing = False
        await self.push(self._awake())

    async def push(self, nodes: Iterable[str]) -> None:
        """Send nodes their rules. Raises LabError if one does not respond."""
        if self._is_replacing:
            return
        names = [name for name in dict.fromkeys(nodes) if name in self._awake()]
        links = self.link_rules
        self._collector.start_polling()
        self._outdated |= dict.fromkeys(names)  # if this call is cancelled, the next one must reach them
        faults = self._link_rules.keys() | self._node_rules.keys()
        remaining_s = {fault: self.ends_s[fault] - time.time() for fault in faults if fault in self.ends_s}
        updates = (self._calls.set_rules(name, links, self.rules_of(name), remaining_s) for name in names)
        responded = await asyncio.gather(*updates)
        silent = [
            name
            for name, has_responded in zip(names, responded, strict=True)
            # A stopping node closes its port first.
            if not has_responded and name in self._awake() and not self._is_stopping(name)
        ]
        self._outdated = dict.fromkeys((*(name for name in self._outdated if name not in names), *silent))
        if silent:
            raise LabError(f"{silent[0]} does not respond.", self._log_remedy(silent[0]))

    def close(self) -> None:
        """Delete the temporary files."""
        if self._ledgers is not None:
            shutil.rmtree(self._ledgers, ignore_errors=True)

    def _with_ledger(self, rule: NodeRule) -> NodeRule:
        """Let brokers share a fault's count through a file."""
        if not isinstance(rule, RequestRule) or not rule.count or not self._shares_files:
            return rule
        self._ledgers = self._ledgers or Path(tempfile.mkdtemp(prefix="fencepost-hits-"))
        return replace(rule, ledger=str(_ledger_file(self._ledgers, rule.fault)))


def _ledger_file(directory: Path, fault: str) -> Path:
    return directory / fault.replace("/", ".")
