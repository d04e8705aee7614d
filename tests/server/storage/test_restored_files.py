"""A recorded loss ends when the damaged files are restored, and not before."""

import pytest
from log_histories import fill, log_files, open_log, read_all, sync_all

from fencepost.base.errors import KafkaError
from memory_disk import MemoryDisk

DAMAGES = {
    "missing": lambda disk, path: disk.delete(path),
    "empty": lambda disk, path: disk.truncate(path, 0),
    "cut": lambda disk, path: disk.truncate(path, disk.size(path) // 2),
    "record": lambda disk, path: disk.damage(path, 100),
    "offset": lambda disk, path: disk.damage(path, 7),
    "epoch": lambda disk, path: disk.damage(path, 15),
}


def stored_log():
    """Return the disk of a closed log with several segments and epochs, and the content of each segment."""
    disk = MemoryDisk()
    log = open_log(disk)
    for epoch in range(5):
        fill(log, 5, epoch=epoch)
    sync_all(log, disk)
    log.close()
    return disk, {path: disk.read(path, 0, disk.size(path)) for path in log_files(disk)}


def loss_after_restart(disk):
    log = open_log(disk)
    log.close()
    return log.data_loss


@pytest.mark.parametrize("segment", [0, 1, -1])
@pytest.mark.parametrize("damage", DAMAGES)
def test_loss_outlasts_restarts_until_the_file_is_restored(damage, segment):
    disk, backup = stored_log()
    path = list(backup)[segment]
    DAMAGES[damage](disk, path)
    log = open_log(disk)
    if log.data_loss is None:  # a sealed segment is not scanned
        with pytest.raises(KafkaError):
            read_all(log)
    log.close()
    assert loss_after_restart(disk) is not None

    disk.replace(path, backup[path])
    assert loss_after_restart(disk) is None
    assert read_all(open_log(disk)) == b"".join(backup.values())


@pytest.mark.parametrize("other_segment", [0, 2, -1])
def test_loss_stays_if_only_one_of_two_files_is_restored(other_segment):
    disk, backup = stored_log()
    paths = list(backup)
    disk.delete(paths[1])
    disk.delete(paths[other_segment])
    assert loss_after_restart(disk) is not None

    disk.replace(paths[1], backup[paths[1]])
    assert loss_after_restart(disk) is not None
