"""The terms of a condition that a longer wait would change, and whose waits those are."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Literal, NamedTuple

from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outages.outage import CLIENT_KINDS, OFFSETS_TOPIC
from fencepost.analysis.outages.queries.chains import Chain
from fencepost.analysis.outages.queries.unfinished import UnfinishedWait
from fencepost.base.ids import INTERNAL_TOPICS
from fencepost.base.key_hash import key_hash
from fencepost.scenario.language.conditions.values import Argument

Measure = Literal["outage", "delay", "latency", "lag", "errors", "writes", "reads"]
"""A longer wait holds the counts of `writes` and `reads` back, and raises each of the others."""

_READERS = ("group", "consumer")
SUBJECT_KINDS = {"client": CLIENT_KINDS, "topic": ("partition",)}
"""The kinds of wait behind the subjects of `outage()` that are not such a kind themselves."""


class WaitTerm(NamedTuple):
    """What a term measures, and of which subject. Without a `name`, it is about all subjects of its `kinds`."""

    measure: Measure
    kinds: tuple[str, ...]
    name: str = ""
    chain: Chain | None = None
    """For a delay through a chain, which begins at the client `name`."""

    @property
    def is_progress(self) -> bool:
        """Whether it counts the records that were served."""
        return self.measure in ("writes", "reads")

    @property
    def is_group_lag(self) -> bool:
        """Whether it is the lag of a group's committed offsets."""
        return self.measure == "lag" and self.kinds == ("group",)

    @property
    def is_replica_lag(self) -> bool:
        """Whether it is the lag of a partition's followers."""
        return self.measure == "lag" and self.kinds == ("broker",)

    def depends_on(self, wait: UnfinishedWait, state: ClusterState) -> bool:
        """Whether the term would change if a wait went on."""
        if wait.is_first_transaction and self.measure not in ("delay", "latency"):
            return False
        if wait.is_backlog and self.measure in ("outage", "reads"):
            return False
        if self.measure == "outage" and self.kinds == ("partition",) and self.name in wait.unwritable:
            return True
        if wait.lagging_in:
            is_of_follower = self.is_replica_lag and wait.kind == "broker" and self.name in ("", wait.lagging_in)
            return is_of_follower or (self.is_group_lag and wait.kind == "group" and self.name in ("", wait.name))
        if self.is_replica_lag:
            replicas = [name for key in state.partitions if str(key) == self.name for name in state.replicas(key)]
            return len(replicas) > 1 and wait.name in replicas
        if self.is_group_lag and OFFSETS_TOPIC in wait.aliases:  # a group may read on, and be unable to commit
            number = key_hash(self.name) % state.partition_count(OFFSETS_TOPIC)
            return not self.name or wait.name == f"{OFFSETS_TOPIC}-{number}"
        if not self.name and any(topic in wait.aliases for topic in INTERNAL_TOPICS):
            return False
        return self.is_about(wait.kind, (wait.name, *wait.aliases))

    def is_about(self, kind: str, names: Collection[str]) -> bool:
        """Whether it measures a subject that has some names."""
        if self.chain is not None:
            clients = self.chain.producers if kind == "producer" else self.chain.readers
            return kind in self.kinds and not (clients | self.chain.copiers).isdisjoint(names)
        return kind in self.kinds and (not self.name or self.name in names)


def metric_term(metric: str, selection: Mapping[str, str]) -> WaitTerm | None:
    """Return the term of a metric that a longer wait would raise."""
    topic, request = selection.get("topic", ""), selection.get("request", "")
    if metric in ("TotalTimeMs", "RemoteTimeMs") and request in ("", "Produce"):
        return WaitTerm("latency", ("partition",))
    return {
        "lag": WaitTerm("lag", ("group",), selection.get("consumergroup", "")),
        "LastStableOffsetLag": WaitTerm("lag", ("partition",), topic),
        "MaxLag": WaitTerm("lag", ("broker",)),
        "FailedProduceRequestsPerSec": WaitTerm("errors", ("partition",) if topic else ("producer",), topic),
        "ErrorsPerSec": WaitTerm("errors", ("producer",) if request == "Produce" else CLIENT_KINDS),
    }.get(metric)


_OF_COUNTERS = {
    "acked": WaitTerm("writes", ("producer",)),
    "failed": WaitTerm("errors", ("producer",)),
    "unknown": WaitTerm("errors", ("producer",)),
    "consumed": WaitTerm("reads", _READERS),
}
WAIT_TERMS = {
    **{(Argument.NONE, name): term for name, term in _OF_COUNTERS.items()},
    **{(Argument.CLIENT, name): term for name, term in _OF_COUNTERS.items()},
    (Argument.CLIENT, "errors"): WaitTerm("errors", CLIENT_KINDS),
    (Argument.CLIENT, "lag"): WaitTerm("lag", _READERS),
    (Argument.KEY, "lag"): WaitTerm("lag", ("group",)),
    (Argument.KEY, "committed"): WaitTerm("reads", ("group",)),
    (Argument.PARTITION, "lag"): WaitTerm("lag", ("broker",)),
}
