"""Persists the highest metadata log position that a broker has applied.

Controllers that lost their metadata, or restored an old copy of them, know of fewer topics than the brokers hold. The
checkpoint tells such a controller from the one that this broker followed before (`metadata_follower`).

It is written before a log directory is made, every few seconds, and at a stop: no log on this disk is of newer metadata
than it names.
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
    """An entry of the metadata log: its offset, 0 for none, and the controller epoch that wrote it."""

    offset: int
    epoch: int


class MetadataCheckpoint:
    """The newest entry that this broker has applied, as its disk knows it."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self.end = _read(disk)

    def save(self, image: MetadataImage) -> None:
        """Write down an image's end when it is news. A disk that refuses costs only knowledge."""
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
    """Return what was written last; nothing when the file is missing or damaged, which is only less knowledge."""
    for line in read_checkpoint(disk, METADATA_CHECKPOINT_FILE) or ():
        numbers = line.split()[2:]
        if len(numbers) == 2 and all(number.isdigit() for number in numbers):
            return MetadataEnd(offset=int(numbers[1]), epoch=int(numbers[0]))
    return MetadataEnd(0, 0)
