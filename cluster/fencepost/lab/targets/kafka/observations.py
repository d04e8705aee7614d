"""What a finished run on Apache Kafka shows beyond its trace: the JVMs' times, and every change of a partition."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fencepost.lab.targets.kafka.metadata_log import PartitionChange


@dataclass(frozen=True, slots=True)
class JvmTimes:
    """The seconds that one process spent on its own work. Only `handoff_s` includes a wait for other nodes."""

    startup_s: float = 0.0
    """From its launch until it first contacted the controllers."""
    loading_s: float = 0.0
    """From having the metadata until it asked to be unfenced."""
    shutdown_s: float = 0.0
    """From handing off its leaderships until it exited."""
    reaction_s: float = 0.0
    """From the signal to stop until it asked the controller to move its leaderships."""
    handoff_s: float = 0.0
    """From that request until the controller approved it."""


@dataclass(frozen=True, slots=True)
class KafkaObservations:
    """`processes` has each node's processes in order. `changes` is None if no controller has the whole metadata log."""

    processes: Mapping[str, Sequence[JvmTimes]]
    changes: Sequence[PartitionChange] | None
