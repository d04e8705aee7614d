"""The values that a mission's conditions can read in addition to those of a scenario.

Counts of records come from the record ledger, through the same frames that the page draws.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, NamedTuple

from fencepost.analysis.cluster import quorum_values
from fencepost.analysis.views.frames import Frame, Frames
from fencepost.base.units import US_PER_SECOND
from fencepost.client.producer.murmur2 import key_hash
from fencepost.course.mission_copies import CRASHED, CopierOutput
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import ExtraValue
from fencepost.scenario.language.keys.reconfiguration import Reconfiguration
from fencepost.scenario.language.planning.plan import Plan

_RUNNING = (None, "running", "started", "resumed")

Names = tuple[str, ...]


class _Fault(NamedTuple):
    """A row of the state key `faults`."""

    id: str
    verb: str
    targets: list[str]
    since_us: int
    sides: list[list[str]]
    cuts: list[Any]
    text: str


def _affected(faults: Iterable[_Fault]) -> Names:
    """Return the targets of some faults. Of a split, that is the first side, which was cut off."""
    return tuple(name for fault in faults for name in (fault.sides[0] if fault.sides else fault.targets))


class MissionValues:
    """Reads the state after the latest frame."""

    def __init__(self, plan: Plan, frames: Frames) -> None:
        self._frames = frames
        self._state = frames.state
        self._clients = dict(plan.clients)
        self._brokers = tuple(broker.name for broker in plan.cluster.brokers)
        self._controllers = tuple(name for name in plan.cluster.node_ids if name not in self._brokers)
        self._everyone = (*self._brokers, *self._controllers, *plan.clients)
        self._topics = [topic.name for topic in plan.cluster.topics]
        self._partitions = [
            f"{topic.name}-{number}" for topic in plan.cluster.topics for number in range(topic.partitions)
        ]
        self._key_of: dict[str, str] = {}  # by record name, until it is acknowledged
        self._stored_keys: defaultdict[str, set[str]] = defaultdict(set)  # by partition and by topic
        self._furthest: dict[str, int] = {}  # by state key: a cursor goes back when its consumer restarts
        self._leaders: defaultdict[str, list[str]] = defaultdict(list)
        self._copiers = {
            name: CopierOutput(name, client.group or "", self._state)
            for name, client in plan.clients.items()
            if client.is_plain_copier
        }

    def on_frame(self, frame: Frame) -> None:
        """Update the values that depend on earlier frames."""
        self._note_keys(frame)
        for copier in self._copiers.values():
            copier.on_frame(frame)
        for key, value in frame.changes.items():
            if key.startswith("cursor/"):
                self._furthest[key] = max(self._furthest.get(key, 0), value or 0)
        for partition in self._partitions:
            if (leader := self._elected(partition)) and self._leaders[partition][-1:] != [leader]:
                self._leaders[partition].append(leader)

    def _note_keys(self, frame: Frame) -> None:
        """Note the keys of acknowledged records. A record that was sent past its key's partition does not count."""
        for partition, _, _, _, name, action, *details in frame.records:
            if action == "send" and "key" in details[0]:
                self._key_of[name] = details[0]["key"]
            elif action == "ack" and (key := self._key_of.pop(name, "")):
                topic = partition.rpartition("-")[0]
                if (
                    partition
                    == f"{topic}-{key_hash(key.encode()) % (self._frames.cluster.partition_count(topic) or 1)}"
                ):
                    self._stored_keys[partition].add(key)
                    self._stored_keys[topic].add(key)

    def on_reconfigured(self, change: Reconfiguration) -> None:
        """Note a client's new settings."""
        self._clients[change.client] = change.applied_to(self._clients[change.client])

    def table(self) -> dict[str, ExtraValue]:
        """Return every value by its text."""
        roles = {"brokers": self._brokers, "controllers": self._controllers, "clients": tuple(self._clients)}
        groups = {client.group for client in self._clients.values() if client.group}
        of_client: dict[str, Callable[[str], Value]] = {
            "acks": self._acks,
            "chosen-acks": self._chosen_acks,
            "waiting": self._waiting,
            "keys": self._key_count,
            "pinned": lambda name: int(self._clients[name].partition is not None),
            "load": self._load,
            "auto-commits": lambda name: int(self._clients[name].commits_automatically),
        }
        of_copier: dict[str, Callable[[str], Value]] = {
            "copies-stored": lambda name: self._copiers[name].stored(),
            "uncopied": lambda name: self._copiers[name].uncopied(),
            "copies-lost": lambda name: self._copiers[name].lost_since_crash(),
            "crashes": lambda name: self._copiers[name].crashes,
            "commits-after": lambda name: int(self._clients[name].commits_after_sends),
        }
        of_partition: dict[str, Callable[[str], Value]] = {
            "min-isr": lambda name: self._state.get(f"partition/{name}/min-isr"),
            "leader-changes": lambda name: len(self._leaders[name][1:]),
            "unreplicated": self._unreplicated,
        }
        numbers: dict[str, Callable[[], Value]] = {
            "lost": self._frames.ledger.acknowledgements.lost_total,
            **_calls(of_client, self._clients),
            **_calls(of_copier, self._copiers),
            **_calls(of_partition, self._partitions),
            **_calls({"stored-keys": lambda name: len(self._stored_keys[name])}, [*self._topics, *self._partitions]),
            **_calls({"repeated": self._repeated, "uncommitted": self._uncommitted}, groups),
        }
        names: dict[str, Callable[[], Value]] = {
            "broken": self.broken,
            "cut-off": self._cut_off,
            "sole-holders": self._sole_holders,
            "stopping": self._stopping,
            "crashed": lambda: tuple(name for name in self._everyone if self._process_state(name) in CRASHED),
            **_calls({"elected": self._elected, "in-sync-followers": self._in_sync_followers}, self._partitions),
            **_calls({"down": lambda role: self._down(roles[role])}, roles),
            **_calls({"available": lambda role: self._available(roles[role])}, roles),
        }
        durations = _calls({"work": lambda name: self._clients[name].work // 1000}, self._clients)
        return {
            text: ExtraValue(read, is_number=text not in names, is_duration=text in durations)
            for text, read in (numbers | durations | names).items()
        }

    def broken(self) -> Names:
        """Return the nodes and clients that are down, cut off or slow."""
        return tuple(dict.fromkeys([*self._down(self._everyone), *_affected(self._network_faults())]))

    def repair(self) -> tuple[str, list[str]] | None:
        """Return a description of one active fault, and the playground action that ends it."""
        for name in self._down(self._everyone):
            if self._process_state(name) == "paused":
                return f"{name} is paused", ["resume", name]
            return f"{name} is down", ["start", name]
        for fault_id, verb, targets, *_ in self._network_faults():
            what = {"partition": "The network is split", "isolate": f"{targets[0]} is isolated"}
            return what.get(verb, f"{targets[0]} is {'slow' if verb == 'slow' else 'cut off'}"), ["heal", fault_id]
        return None

    def _process_state(self, name: str) -> str | None:
        state: str | None = self._state.get(f"node/{name}/state") or self._state.get(f"client/{name}/state")
        return state

    def _down(self, names: Names) -> Names:
        return tuple(name for name in names if self._process_state(name) not in _RUNNING)

    def _available(self, names: Names) -> Names:
        unavailable = (*self._down(names), *self._cut_off())
        return tuple(name for name in names if name not in unavailable)

    def _faults(self) -> list[_Fault]:
        return [_Fault(*row) for row in self._state.get("faults") or ()]

    def _network_faults(self) -> list[_Fault]:
        return [fault for fault in self._faults() if fault.cuts or fault.verb == "slow"]

    def _cut_off(self) -> Names:
        return _affected(fault for fault in self._faults() if fault.cuts)

    def _stopping(self) -> Names:
        """Return those that have begun a clean shutdown and are still running."""
        stopped = _affected(fault for fault in self._faults() if fault.verb == "stop")
        return tuple(name for name in self._everyone if name in stopped and self._process_state(name) in _RUNNING)

    def _sole_holders(self) -> Names:
        """Return the controllers whose last entry no other controller stores."""
        cluster = self._frames.cluster
        return tuple(name for name in self._controllers if quorum_values.copies(cluster, name) == 1)

    def _elected(self, partition: str) -> str | None:
        leader: str | None = self._state.get(f"partition/{partition}/elected")
        return leader

    def _in_sync_followers(self, partition: str) -> Names:
        isr = self._state.get(f"partition/{partition}/isr") or ()
        return tuple(name for name in isr if name != self._elected(partition))

    def _unreplicated(self, partition: str) -> int:
        *_, acknowledged = self._state.get(f"replica/{partition}/{self._elected(partition)}/only") or (0,)
        return int(acknowledged)

    def _acks(self, client: str) -> int | None:
        """Return the `acks` of the client's last completed request. As on the wire, -1 means all."""
        acks = self._state.get(f"client/{client}/acks")
        return None if acks is None else -1 if acks == "all" else int(acks)

    def _chosen_acks(self, client: str) -> int:
        acks = self._clients[client].acks
        return -1 if acks == "all" else int(acks)

    def _waiting(self, client: str) -> int:
        sent, *outcomes = (self._count(f"client/{client}/{key}") for key in ("sent", "acked", "failed", "unknown"))
        return sent - sum(outcomes)

    def _load(self, consumer: str) -> float:
        """Return the seconds of work that the producers' settings give a consumer in each second."""
        rate = sum(client.rate for client in self._clients.values() if client.produce)
        return rate * self._clients[consumer].work / US_PER_SECOND

    def _key_count(self, client: str) -> int:
        keys = self._clients[client].keys
        return len(keys) if isinstance(keys, list) else keys or 0

    def _repeated(self, group: str) -> int:
        summaries = (self._state.get(f"repeated/{partition}/{group}") for partition in self._partitions)
        return sum(summary["total"] for summary in summaries if summary)

    def _uncommitted(self, group: str) -> int:
        return sum(
            max(0, self._furthest.get(f"cursor/{partition}/{group}", 0) - self._count(f"committed/{partition}/{group}"))
            for partition in self._partitions
        )

    def _count(self, key: str) -> int:
        return int(self._state.get(key) or 0)


def _calls(functions: dict[str, Callable[[str], Value]], arguments: Iterable[str]) -> dict[str, Callable[[], Value]]:
    return {
        f"{name}({argument})": partial(read, argument) for argument in arguments for name, read in functions.items()
    }
