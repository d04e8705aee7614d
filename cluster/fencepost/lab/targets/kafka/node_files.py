"""Reads the files that the nodes of Apache Kafka leave at the end of a run.

No API reports the phases of a start, so they are read from the timestamps in Kafka's own log.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from math import inf

from fencepost.base.errors import KafkaError
from fencepost.base.ids import METADATA_TOPIC
from fencepost.lab.targets.kafka.metadata_log import PartitionChange, partition_changes
from fencepost.lab.targets.kafka.node import KafkaNode
from fencepost.lab.targets.kafka.observations import JvmTimes, KafkaObservations
from fencepost.protocol.records.header import compute_crc, iterate_headers

CONTROLLER_IS_UP = "Awaiting socket connections"
BROKER_IS_UP = "] Incarnation "  # logged just before it registers, which faults may then delay
_CAUGHT_UP = "Transitioning from STARTING to RECOVERY"
_LOGS_LOADED = "Waiting for the broker to be unfenced"
_SIGNALED = "due to signal SIGTERM"
_HANDING_OFF = "Beginning controlled shutdown"
_HANDED_OFF = "asked us to exit controlled shutdown"


@dataclass(slots=True)
class Lifetime:
    """When a process was launched and ended, in seconds since 1970."""

    began_s: float
    ended_s: float = inf
    was_killed: bool = False


def observe(
    nodes: Mapping[str, KafkaNode], lifetimes: Mapping[str, Sequence[Lifetime]], zero_s: float
) -> KafkaObservations:
    """Read the nodes' files. `zero_s` is when the trace's clock began, in seconds since 1970."""
    processes = {}
    for name, lives in lifetimes.items():
        lines = nodes[name].log.read_text(errors="replace").splitlines()
        processes[name] = [jvm_times(lines, life, is_broker="broker" in nodes[name].roles) for life in lives]
    logs = [metadata_log for node in nodes.values() if node.is_controller and (metadata_log := _metadata_log(node))]
    # A controller that was cut off until the end may lack the latest changes.
    newest = max(logs, key=lambda changes: changes[-1][0], default=None)
    return KafkaObservations(processes, newest and [(time_s - zero_s, name, state) for time_s, name, state in newest])


def jvm_times(lines: Iterable[str], life: Lifetime, *, is_broker: bool) -> JvmTimes:
    """Return the times of one process in a node's log. A phase that the end of the process cut short takes forever."""
    is_up = BROKER_IS_UP if is_broker else CONTROLLER_IS_UP
    times_s: dict[str, float] = {}
    for line in lines:
        for marker in (is_up, _CAUGHT_UP, _LOGS_LOADED, _SIGNALED, _HANDING_OFF, _HANDED_OFF):
            if marker in line and line[0].isdigit():
                time_s = datetime.fromisoformat(line.split()[0]).timestamp()
                if life.began_s <= time_s <= life.ended_s:
                    times_s.setdefault(marker, time_s)

    def between_s(first: str, second: str) -> float:
        return times_s[second] - times_s[first] if first in times_s and second in times_s else 0.0

    exited_s = inf if life.was_killed else life.ended_s
    return JvmTimes(
        startup_s=times_s.get(is_up, inf) - life.began_s,
        loading_s=times_s.get(_LOGS_LOADED, inf) - times_s[_CAUGHT_UP] if _CAUGHT_UP in times_s else 0.0,
        shutdown_s=exited_s - times_s[_HANDED_OFF] if _HANDED_OFF in times_s else 0.0,
        reaction_s=between_s(_SIGNALED, _HANDING_OFF),
        handoff_s=between_s(_HANDING_OFF, _HANDED_OFF),
    )


def _metadata_log(node: KafkaNode) -> list[PartitionChange]:
    """Return the changes in a controller's log. There are none if a fault has damaged it, or its start is gone."""
    segments = sorted(node.data.glob(f"{METADATA_TOPIC}-0/*.log"))
    if not segments or int(segments[0].stem) != 0:
        return []
    content = b"".join(segment.read_bytes() for segment in segments)
    try:
        headers = list(iterate_headers(content))
    except KafkaError:
        return []
    if any(compute_crc(memoryview(content), position, header.size_bytes) != header.crc for position, header in headers):
        return []
    return list(partition_changes(content))
