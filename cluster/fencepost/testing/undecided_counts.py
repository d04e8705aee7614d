"""Warns if a test ends before a send has an outcome that could change a count which the test has checked.

`check("failed(shop) == 0")` describes the present, so it passes while a send waits.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING

from fencepost.base.plain_text import shown
from fencepost.testing.expectations import caveat_warning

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


class UndecidedCounts:
    """The counts of errors that one test has checked while sends were waiting."""

    def __init__(self) -> None:
        self._waiting: dict[tuple[str, str], _WaitingSends] = {}  # by condition and client

    def on_pass(self, condition: Expression, scope: Scope) -> None:
        """Remember the sends whose failure could change a condition that has just passed."""
        for side in condition.sensitivities:
            if side.term.measure != "errors" or side.is_true_at(scope, inf) == condition.is_true(scope):
                continue
            client = side.term.name if "producer" in side.term.kinds else ""
            self._waiting[condition.text, client] = _WaitingSends.of(client, scope)

    def clear(self) -> None:
        """Begin a new test."""
        self._waiting.clear()

    def warnings(self) -> list[str]:
        """Return what to warn about if the test ends now."""
        texts = []
        for (condition, client), sends in self._waiting.items():
            if sends.is_undecided:
                send = f"a send of {shown(client)}" if client else "a send"
                caveat = f"When the test ended, {send} was still waiting, and could yet fail. Wait for it first."
                texts.append(caveat_warning(condition, caveat))
        return texts
