"""Persists the highest metadata log position that a broker has applied.

Controllers that lost their metadata, or restored an old copy, know fewer topics than the brokers have on disk. The
checkpoint lets `MetadataFollower` detect such a controller.

It is written before a log directory is created, every few seconds, and at shutdown. No log on this disk was therefore
created by metadata newer than the checkpoint.
"""

from __future__ import annotations

import logging
from typing import NamedTuple

from fencepost.base.ids import METADATA_TOPIC
from fencepost.base.ports import Disk, DiskError
from fencepost.server.metadata import MetadataImage
from fencepost.server.storage import read_checkpoint, write_checkpoint

METADATA_CHECKPOINT_FILE = "metadata-offset-checkpoint"

_logger = logging.getLogger(__name__)


class MetadataEnd(NamedTuple):
    """A position in the metadata log: an entry's offset (0 for none) and the controller epoch that wrote it."""

    offset: int
    epoch: int


class MetadataCheckpoint:
    """The persisted position of the last metadata entry that this broker applied."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self.end = _read(disk)

    def save(self, image: MetadataImage) -> None:
        """Persist the image's position if it is newer. A failed write only leaves the checkpoint stale."""
        if image.offset <= self.end.offset:
            return
        line = f"{METADATA_TOPIC} 0 {image.epoch} {image.offset}"
        try:
            write_checkpoint(self._disk, METADATA_CHECKPOINT_FILE, [line])
        except DiskError as error:
            _logger.error("%s could not be written: %s", METADATA_CHECKPOINT_FILE, error)
            return
        self.end = MetadataEnd(image.offset, image.epoch)


def _read(disk: Disk) -> MetadataEnd:
    """Return the checkpointed position. A missing or corrupt file is safe to treat as offset 0."""
    for line in read_checkpoint(disk, METADATA_CHECKPOINT_FILE) or ():
        numbers = line.split()[2:]
        if len(numbers) == 2 and all(number.isdigit() for number in numbers):
            return MetadataEnd(offset=int(numbers[1]), epoch=int(numbers[0]))
    return MetadataEnd(0, 0)
