"""Builds frames from hand-written events."""

from fencepost.analysis.views.frames import Frames, model_for_frames
from fencepost.base.trace.events import (
    BatchAppended,
    NodeStarted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    RecordAcknowledged,
    RecordSent,
    Traced,
)


class Story:
    """Feeds events for `orders-0` on b1, b2 and b3, a millisecond apart, and collects the frames."""

    def __init__(self):
        self.steps, self.frames, self.now_us = Frames(model_for_frames({"w1": {"group": "g"}})), [], 0
        for number in (1, 2, 3):
            self.emit(f"b{number}", NodeStarted(number, ("broker",)))

    def emit(self, node, event, after_us=1000):
        self.now_us += after_us
        made = self.steps.take([Traced(self.now_us, node, event)])
        self.frames += made
        return made[-1] if made else None

    def metadata(self, leader, epoch, isr, offset):
        for node in [f"b{one}" for one in isr]:
            event = PartitionMetadataApplied("orders", 0, leader, epoch, epoch, (1, 2, 3), tuple(isr), (), offset)
            self.emit(node, event)

    def role(self, node, role, epoch, end=0):
        return self.emit(node, PartitionRoleChanged("orders", 0, role, epoch, end, 0))

    def append(self, node, role, offset, epoch):
        return self.emit(node, BatchAppended("orders", 0, role, offset, offset, epoch))

    def acknowledge(self, offset):
        self.emit("p1", RecordSent("orders", 0, f"p1-{offset}"))
        return self.emit("p1", RecordAcknowledged("orders", 0, f"p1-{offset}", offset))

    def __getitem__(self, key):
        return self.steps.state.get(key)
