"""Builds the screens of `top` from hand-written events."""

from __future__ import annotations

import io

from rich.console import Console

from fencepost.analysis.views.frames import Frames
from fencepost.base.trace import events
from fencepost.base.trace.events import Traced
from fencepost.cli.top.screen import Choices, frame
from fencepost.cli.top.terminal import render
from fencepost.cli.top.watch import ClusterWatch


class Story:
    """A cluster of three brokers and a controller, whose events a watch follows."""

    def __init__(self) -> None:
        self.frames, self.watch = Frames(), ClusterWatch("default")
        self.watch.state = self.frames.state
        self.watch.add({"head": {"bootstrap": "localhost:9092", "opened_ms": 0}, "state": {}})
        self._offset = 0
        self.trace = []
        self.emit("c1", events.NodeStarted(101, ("controller",), ""), events.ControllerActivated(1))
        for number in (1, 2, 3):
            self.emit(f"b{number}", events.NodeStarted(number, ("broker",), ""), events.NodeReady(1))

    def emit(self, node, *happened):
        self.trace += [Traced(0, node, event) for event in happened]
        frames = self.frames.take(Traced(self.watch.now_us + 1, node, event) for event in happened)
        self.watch.add({"steps": [step.to_json() for step in frames]})

    def metadata(self, partition, isr, leader=1, topic="orders"):
        self._offset += 1
        fields = {"topic": topic, "partition": partition, "leader": leader, "leader_epoch": 0, "elr": ()}
        fields |= {"partition_epoch": self._offset, "replicas": (1, 2, 3), "isr": isr, "metadata_offset": self._offset}
        self.emit("c1", events.PartitionMetadataApplied(**fields))

    def screen(self, width=80, height=24, **choices):
        output = io.StringIO()
        console = Console(file=output, width=width, height=height, color_system=None)
        console.print(render(frame(self.watch, Choices(**choices), width, height), console))
        return output.getvalue()
