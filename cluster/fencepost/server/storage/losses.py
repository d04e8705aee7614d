"""Records that a log has lost synced data, so that its replica does not lead before it has recovered.

A marker file persists this until it is handled, so another crash cannot hide the loss.
"""

from __future__ import annotations

from typing import NamedTuple

from fencepost.base.ports import Disk
from fencepost.server.storage.checkpoints import read_checkpoint, write_checkpoint

_FILE = "loss-checkpoint"


class DataLoss(NamedTuple):
    """Records that the log used to contain and that are now missing or corrupt."""

    path: str
    """The file that is corrupt, truncated or missing."""
    offset: int
    """The first lost offset."""
    promised_offset: int
    """The log is known to have contained every offset below this one."""
    was_synced: bool
    """Whether the lost records had been synced. If not, they were only committed, and a power loss explains it."""

    def __str__(self) -> str:
        kind = "synced" if self.was_synced else "committed"
        return f"{self.path} has lost records: {kind} up to offset {self.promised_offset}, found up to {self.offset}"


def read_loss(disk: Disk, directory: str) -> DataLoss | None:
    """Return the unhandled data loss that was recorded before the last restart, if any."""
    fields = [line.split() for line in read_checkpoint(disk, f"{directory}/{_FILE}") or ()]
    if len(fields) != 1 or len(fields[0]) != 4 or not all(number.isdigit() for number in fields[0][1:]):
        return None
    name, offset, promised_offset, was_synced = fields[0]
    return DataLoss(f"{directory}/{name}", int(offset), int(promised_offset), was_synced != "0")


def write_loss(disk: Disk, directory: str, loss: DataLoss) -> None:
    """Record a data loss durably."""
    name = loss.path.rpartition("/")[2]
    write_checkpoint(
        disk, f"{directory}/{_FILE}", [f"{name} {loss.offset} {loss.promised_offset} {int(loss.was_synced)}"]
    )


def clear_loss(disk: Disk, directory: str) -> None:
    """Delete the marker file once the loss has been handled."""
    disk.delete(f"{directory}/{_FILE}")
