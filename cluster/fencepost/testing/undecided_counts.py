"""Finds the checked counts that depend on a send which is still waiting when a test ends.

`check("failed(shop) == 0")` describes the present, so it passes while a send waits. The test does not end until
that send has an outcome, and does not pass if the count is then wrong.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import inf
from typing import TYPE_CHECKING

from fencepost.base.plain_text import shown

if TYPE_CHECKING:
    from fencepost.analysis.clients.model import Send
    from fencepost.analysis.cluster.observed_clients import ObservedClient
    from fencepost.scenario.language.conditions.expressions import Expression, Scope


@dataclass(frozen=True, slots=True)
class _WaitingSends:
    """The sends that had no outcome at a check. For a client that is not watched, only brokers know of any."""

    recorded: list[Send]
    at_brokers: list[tuple[ObservedClient, frozenset[object]]]

    @classmethod
    def of(cls, name: str, scope: Scope) -> _WaitingSends:
        """Return those of one client, or of all clients if `name` is empty."""
        assert scope.clients is not None
        producers = scope.clients.named(name) if name else scope.clients.histories.instances.values()
        observed = [client for client in scope.view.observed.values() if name in ("", client.name, *client.owners)]
        return cls(
            [send for producer in producers for send in producer.pending.values()],
            [(client, client.outcomes.pending_batches) for client in observed],
        )

    @property
    def is_undecided(self) -> bool:
        if self.recorded:
            return any(not send.outcome for send in self.recorded)
        return any(batches & client.outcomes.pending_batches for client, batches in self.at_brokers)


@dataclass(frozen=True, slots=True)
class _CheckedCount:
    condition: Expression
    scope: Scope
    was_true: bool
    sends: _WaitingSends


class UndecidedCounts:
    """The counts of errors that one test has checked while sends were waiting."""

    def __init__(self) -> None:
        self._checked: dict[tuple[str, str], _CheckedCount] = {}  # by condition and client
        self._awaited: dict[tuple[str, str], _CheckedCount] = {}

    def on_pass(self, condition: Expression, scope: Scope) -> None:
        """Remember the sends whose failure could change a condition that has just passed."""
        was_true = condition.is_true(scope)
        for side in condition.sensitivities:
            if side.term.measure == "errors" and side.is_true_at(scope, inf) != was_true:
                client = side.term.name if "producer" in side.term.kinds else ""
                sends = _WaitingSends.of(client, scope)
                self._checked[condition.text, client] = _CheckedCount(condition, scope, was_true, sends)

    def clear(self) -> None:
        """Begin a new test."""
        self._checked.clear()
        self._awaited.clear()

    def warnings(self) -> list[str]:
        """Return why a test that has ended cannot pass. Call it again to see whether the sends have succeeded."""
        self._awaited |= {key: count for key, count in self._checked.items() if count.sends.is_undecided}
        texts = []
        for (text, client), count in self._awaited.items():
            send = f"a send of {shown(client)}" if client else "a send"
            if count.sends.is_undecided:
                texts.append(f"{text} is undecided: {send} is still waiting. Wait for it before the test ends.")
            elif count.condition.is_true(replace(count.scope, unknown_as_failed="all")) != count.was_true:
                texts.append(f"{text} passed too early: {send} was still waiting, and did not succeed.")
        return texts
