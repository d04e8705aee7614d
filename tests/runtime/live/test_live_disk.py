"""`LiveDisk` implements the `Disk` interface on real files."""

from __future__ import annotations

import asyncio
import errno
import os
import threading
from pathlib import Path

import psutil
import pytest

from fencepost.base.ports import DiskError
from fencepost.runtime.live.files import descriptors
from fencepost.runtime.live.files.disk import LiveDisk


def test_append_creates_directories_and_is_read_back(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path / "b1")
    disk.append("orders-0/00.log", [b"ab", memoryview(b"cd"), bytearray(b"e")])
    disk.append("orders-0/00.log", [b"f"])
    assert disk.read("orders-0/00.log", 1, 100) == b"bcdef"
    assert disk.read("orders-0/00.log", 1, 2) == b"bc"
    assert disk.read("orders-0/00.log", 6, 2) == b""
    assert disk.size("orders-0/00.log") == 6
    assert disk.size("nothing") == 0
    assert disk.list("") == ["orders-0"]
    assert disk.list("nothing") == []


def test_append_with_more_chunks_than_iov_max_is_complete(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path)
    disk.append("log", [bytes([number % 256]) for number in range(3000)])
    assert disk.read("log", 0, 4000) == bytes(number % 256 for number in range(3000))


def test_append_continues_after_a_short_write(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    disk, write = LiveDisk(tmp_path), os.write
    with monkeypatch.context() as patch:
        patch.setattr(os, "write", lambda descriptor, content: write(descriptor, content[:3]))
        disk.append("log", [memoryview(b"0123456789")])
    assert disk.read("log", 0, 100) == b"0123456789"


def test_append_after_truncation_writes_at_the_new_end(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path)
    disk.append("log", [b"0123456789"])
    disk.truncate("log", 4)
    disk.append("log", [b"x"])
    assert disk.read("log", 0, 100) == b"0123x"


def test_read_after_replace_returns_new_content_of_open_file(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path)
    disk.replace("vote", b"one")
    assert disk.read("vote", 0, 10) == b"one"
    disk.replace("vote", b"two!")
    assert disk.read("vote", 0, 10) == b"two!"
    assert disk.list("") == ["vote"], "no temporary file is left"


def test_renaming_directory_moves_its_files(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path)
    disk.append("orders-0/log", [b"old"])
    disk.rename("orders-0", "orders-0.deleted")
    disk.append("orders-0/log", [b"new"])
    assert disk.read("orders-0/log", 0, 10) == b"new"
    assert disk.read("orders-0.deleted/log", 0, 10) == b"old"


def test_delete_removes_files_and_directories_and_ignores_missing_paths(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path)
    disk.append("orders-0/log", [b"x"])
    disk.delete("orders-0")
    disk.delete("orders-0")
    assert not disk.exists("orders-0")
    disk.append("orders-0/log", [b"y"])
    assert disk.read("orders-0/log", 0, 10) == b"y", "an append after a delete should create a new file"


def test_sync_completes_after_its_file_is_closed(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path)

    async def sync_and_delete() -> None:
        disk.append("log", [b"x"])
        syncing = asyncio.create_task(disk.sync("log"))
        await asyncio.sleep(0)
        disk.delete("log")
        await syncing

    asyncio.run(sync_and_delete())
    assert not disk.exists("log")


def test_queued_syncs_hold_no_descriptors(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(descriptors, "_limit", lambda: 128)
    may_finish = threading.Event()
    synced_inodes: set[int] = set()

    def slow_fsync(descriptor: int) -> None:
        may_finish.wait()
        synced_inodes.add(os.fstat(descriptor).st_ino)

    monkeypatch.setattr(os, "fsync", slow_fsync)
    disk = LiveDisk(tmp_path)
    names = [f"{number}.log" for number in range(200)]
    for name in names:
        disk.append(name, [b"x"])

    async def descriptors_of_syncs() -> int:
        before = psutil.Process().num_fds()
        syncs = asyncio.gather(*map(disk.sync, names))
        await asyncio.sleep(0)
        during = psutil.Process().num_fds()
        may_finish.set()
        await syncs
        return during - before

    assert asyncio.run(descriptors_of_syncs()) <= descriptors.syncs_max() == 4
    assert synced_inodes == {(tmp_path / name).stat().st_ino for name in names}
    disk.close()


def test_sync_first_syncs_files_put_in_same_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced: list[str] = []

    def record(descriptor: int) -> None:
        paths = (tmp_path, *tmp_path.rglob("*"))
        synced.extend(str(path) for path in paths if os.path.samestat(path.stat(), os.fstat(descriptor)))

    monkeypatch.setattr(os, "fsync", record)
    disk = LiveDisk(tmp_path)
    disk.put("orders-0/topic", b"id")
    disk.put("orders-0/epochs", b"0")
    disk.put("orders-1/topic", b"id")
    disk.append("orders-0/log", [b"x"])
    assert synced == []
    asyncio.run(disk.sync("orders-0/log"))
    here = [str(tmp_path / path) for path in ("orders-0/topic", "orders-0/epochs", "orders-0", "", "orders-0/log")]
    assert synced == [path.rstrip("/") for path in here]
    disk.replace("orders-1/topic", b"other")
    synced.clear()
    disk.append("orders-1/log", [b"x"])
    for name in ("orders-0/log", "orders-1/log"):
        asyncio.run(disk.sync(name))
    assert synced == [str(tmp_path / name) for name in ("orders-0/log", "orders-1/log")]


def test_disk_error_has_cause_and_path(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path)
    with pytest.raises(DiskError) as missing:
        disk.read("nothing", 0, 1)
    assert missing.value.errno == errno.ENOENT
    assert missing.value.filename == str(tmp_path / "nothing")


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="this system has no full device")
def test_a_full_disk_is_an_error_with_a_remedy(tmp_path: Path) -> None:
    os.symlink("/dev/full", tmp_path / "log")
    with pytest.raises(DiskError, match="free some space") as full:
        LiveDisk(tmp_path).append("log", [b"x"])
    assert full.value.errno == errno.ENOSPC


def test_read_only_disk_writes_nothing(tmp_path: Path) -> None:
    LiveDisk(tmp_path).append("log", [b"x"])
    disk = LiveDisk(tmp_path, read_only=True)
    assert disk.read("log", 0, 1) == b"x"
    with pytest.raises(DiskError):
        disk.append("log", [b"y"])


@pytest.mark.thorough
def test_many_files_do_not_exhaust_descriptors(tmp_path: Path) -> None:
    def open_logs() -> int:
        """Count only this disk's files, because those of earlier tests may be closed at any time."""
        return sum(Path(file.path).parent == tmp_path for file in psutil.Process().open_files())

    disk = LiveDisk(tmp_path)
    for number in range(1100):
        disk.append(f"log{number}", [b"x"])
    assert 0 < open_logs() <= 1024
    assert disk.read("log0", 0, 1) == b"x", "an evicted descriptor should be reopened"
    disk.close()
    assert open_logs() == 0


def test_modification_time_and_space_are_those_of_the_file_system(tmp_path: Path) -> None:
    disk = LiveDisk(tmp_path)
    disk.replace("orders-0/checkpoint", b"1")
    os.utime(tmp_path / "orders-0/checkpoint", (1, 2))
    assert disk.modified_ms("orders-0/checkpoint") == 2000
    path, total_bytes, _ = disk.space()
    assert (path, total_bytes) == (str(tmp_path), psutil.disk_usage(str(tmp_path)).total)
    with pytest.raises(DiskError):
        disk.modified_ms("orders-0/missing")
