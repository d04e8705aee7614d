"""Records that a log has lost synced data, so that its replica does not lead before it has recovered.

A marker file persists this until it is handled, so another crash cannot hide the loss.
"""

from __future__ import annotations

from typing import NamedTuple

from fencepost.base.ports import Disk
from fencepost.server.storage.checkpoints import read_checkpoint, write_checkpoint

_FILE = "loss-checkpoint"


class DataLoss(NamedTuple):
    """Records that were in a log when it was last in use, and are not there any more."""

    path: str
    """The file that is damaged, cut short or missing."""
    offset: int
    """The first record that is gone."""
    promised_offset: int
    """Everything below it was there."""
    was_synced: bool
    """Whether the disk had said that the records are durable. When not, they were committed, and a loss of power is
    enough to explain that they are gone."""

    def __str__(self) -> str:
        kind = "synced" if self.was_synced else "committed"
        return f"{self.path} has lost records: {kind} up to offset {self.promised_offset}, found up to {self.offset}"


def read_loss(disk: Disk, directory: str) -> DataLoss | None:
    """Return what an earlier start found and its owner has not dealt with."""
    fields = [line.split() for line in read_checkpoint(disk, f"{directory}/{_FILE}") or ()]
    if len(fields) != 1 or len(fields[0]) != 4 or not all(number.isdigit() for number in fields[0][1:]):
        return None
    name, offset, promised_offset, was_synced = fields[0]
    return DataLoss(f"{directory}/{name}", int(offset), int(promised_offset), was_synced != "0")


def write_loss(disk: Disk, directory: str, loss: DataLoss) -> None:
    """Remember a loss, durably."""
    name = loss.path.rpartition("/")[2]
    write_checkpoint(
        disk, f"{directory}/{_FILE}", [f"{name} {loss.offset} {loss.promised_offset} {int(loss.was_synced)}"]
    )


def forget_loss(disk: Disk, directory: str) -> None:
    """The owner has dealt with it."""
    disk.delete(f"{directory}/{_FILE}")
