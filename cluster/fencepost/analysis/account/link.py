"""An account and its links, as a result states them. Times are seconds since the faults began."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from fencepost.analysis.account.harm import Harm

UNEXPLAINED = "unexplained"

_PROTECTIVE = {
    ("unclean.leader.election.enable", "false"),
    ("auto.offset.reset", "earliest"),
    ("isolation.level", "read_committed"),
}


@dataclass(frozen=True, slots=True)
class Config:
    """A setting that decided a link. `owner` is the client, topic or step that has it, or empty for the cluster."""

    name: str
    value: str
    owner: str = ""

    def __str__(self) -> str:
        return f"{self.name}={self.value}"

    @property
    def risks_records(self) -> bool:
        """Whether it protects records, so that the change which ends the wait can lose or skip some."""
        return self.name.endswith(("min.insync.replicas", "min.isr")) or (self.name, self.value) in _PROTECTIVE


@dataclass(frozen=True, slots=True)
class Move:
    """A partition that changed its owner in a group. An empty name stands for no member."""

    partition: str
    lost_by: str
    taken_by: str


@dataclass(frozen=True, slots=True)
class Link:
    """An event, or a part of a wait. `wording` lists the kinds."""

    kind: str
    at_s: float
    text: str
    wait_s: float | None = None
    """The length of a part. An event has none."""
    subject: str = ""
    """The node, client or group that acts or waits."""
    parties: tuple[str, ...] = ()
    """The nodes or clients that it waits for, or that the event affects."""
    partitions: tuple[str, ...] = ()
    moves: tuple[Move, ...] = ()
    steps: tuple[str, ...] = ()
    """The firings of steps that brought it about, such as `crash` or `gc/2`."""
    configs: tuple[Config, ...] = ()
    events: tuple[dict[str, Any], ...] = field(default=(), hash=False)
    """Its evidence, as rows of `events.jsonl`."""
    meanwhile_s: float | None = None
    """The length of a wait that ran beside the parts, and ended sooner. Shortening it alone saves nothing."""


@dataclass(frozen=True, slots=True)
class Account:
    """The chain of links from the steps of a run to one harm."""

    title: str
    """A heading without a full stop, such as `Why shop waited for 30 s`."""
    links: tuple[Link, ...]
    harm: Harm | None = None
    wait_s: float | None = None
    """The length of the wait, if the harm is one."""

    @property
    def parts(self) -> tuple[Link, ...]:
        """The links that divide the wait."""
        return tuple(link for link in self.links if link.wait_s is not None)

    @property
    def unexplained_s(self) -> float:
        """How much of the wait the trace does not explain."""
        return round(sum(part.wait_s or 0 for part in self.parts if part.kind == UNEXPLAINED), 3)

    @property
    def steps(self) -> tuple[str, ...]:
        """The firings of steps at the root of the chain."""
        return tuple(dict.fromkeys(step for link in self.links for step in link.steps))

    @property
    def configs(self) -> tuple[Config, ...]:
        """The settings that decided its links."""
        return tuple(dict.fromkeys(config for link in self.links for config in link.configs))
