"""What differs on a Mac, emulated: a disk that ignores case, the Finder's files, overlapping addresses, and limits."""

import errno
import os
import resource
import socket
import subprocess

import pytest

from fencepost.lab import home
from fencepost.lab.errors import LabError
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.supervisor import lifetime
from fencepost.lab.targets.local.data_directory import DataDirectory, remove_data
from fencepost.lab.targets.local.ports import HeldPorts, assign_addresses
from fencepost.lab.targets.node_directory import NodeDirectory
from fencepost.runtime.live import port_conflicts
from fencepost.runtime.live.files.disk import LiveDisk
from fencepost.runtime.live.processes import process


@pytest.fixture
def folded(tmp_path, monkeypatch):
    """A directory whose own entries ignore case and preserve it."""
    list_directory, root = os.listdir, f"{tmp_path}/"

    def fold(path):
        if not str(path).startswith(root):
            return path
        name, slash, rest = str(path).removeprefix(root).partition("/")
        return root + next((each for each in list_directory(root) if each.lower() == name.lower()), name) + slash + rest

    def folding(function):
        return lambda path, *others, **keywords: function(fold(path), *others, **keywords)

    for name in ("open", "stat", "lstat", "listdir", "mkdir", "rmdir", "unlink", "rename"):
        monkeypatch.setattr(os, name, folding(getattr(os, name)))
    return tmp_path


def contents(disk):
    return {name: disk.read(f"{name}/0.log", 0, 99) for name in disk.list("") if disk.exists(f"{name}/0.log")}


def test_names_that_differ_in_case_keep_their_own_data_across_restarts_and_deletions(folded):
    disk, expected = LiveDisk(folded), {name: name.encode() for name in ("Orders-0", "orders-0", "ORDERS-0")}
    for name, content in expected.items():
        assert not disk.exists(name)
        disk.append(f"{name}/0.log", [content])
    assert contents(disk) == contents(LiveDisk(folded)) == expected
    assert (folded / "Orders-0/0.log").read_bytes() == b"Orders-0"
    disk.delete("Orders-0")
    disk.rename("ORDERS-0", "deleted")
    disk.append("ORDERS-0/0.log", [b"new"])
    disk.append("Orders-0/0.log", [b"newer"])
    expected = {"orders-0": b"orders-0", "deleted": b"ORDERS-0", "ORDERS-0": b"new", "Orders-0": b"newer"}
    assert contents(disk) == contents(LiveDisk(folded)) == expected


def test_disk_faults_reach_a_name_that_differs_in_case(folded):
    disk = LiveDisk(folded)
    disk.replace("orders-0/0.log", b"synced")
    disk.append("Orders-0/0.log", [b"unsynced"])
    disk.note_unsynced()
    files = NodeDirectory(folded)
    assert files.sizes() == {"orders-0/0.log": (6, 6), "Orders-0/0.log": (8, 0)}
    files.cut("Orders-0/0.log", 0)
    assert contents(disk) == {"orders-0": b"synced", "Orders-0": b""}


def test_cluster_name_does_not_reach_a_cluster_with_another_spelling(folded, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(folded))
    home.make_cluster_home("shop")
    assert home.cluster_home("shop") == folded / "shop"
    with pytest.raises(LabError, match="would refer to the cluster shop"):
        home.cluster_home("Shop")


def test_finder_files_are_not_a_nodes_data(tmp_path):
    disk = LiveDisk(tmp_path)
    disk.append("._topic-0/0.log", [b"x"])
    for name in (".DS_Store", "._topic-0/.DS_Store", "._topic-0/._0.log"):
        (tmp_path / name).touch()
    assert (disk.list(""), disk.list("._topic-0")) == (["._topic-0"], ["0.log"])
    assert list(NodeDirectory(tmp_path).sizes()) == ["._topic-0/0.log"]


@pytest.mark.parametrize("has_notes", [False, True])
def test_finder_files_neither_block_nor_keep_a_data_directory(tmp_path, has_notes):
    data = tmp_path / "data"
    data.mkdir()
    (data / ".DS_Store").touch()
    DataDirectory(data, numbered_cluster(1, 1)).close()
    if has_notes:
        (data / "notes.txt").touch()
    remove_data(data)
    assert data.exists() == has_notes


@pytest.fixture
def bsd_sockets(monkeypatch):
    """The addresses that have a server. As on macOS with SO_REUSEADDR, only the same address conflicts."""
    taken = set()

    def bind_error(host, port):
        return OSError(errno.EADDRINUSE, "Address already in use") if (host, port) in taken else None

    monkeypatch.setattr(port_conflicts, "_bind_error", bind_error)
    monkeypatch.setattr(port_conflicts, "_allows_overlap", port_conflicts._allows_overlap.__wrapped__)
    return taken


@pytest.mark.parametrize("other", ["0.0.0.0", "::", "::1"])
def test_port_of_a_server_on_an_overlapping_address_is_in_use(bsd_sockets, other):
    bsd_sockets.add((other, 19092))
    with pytest.raises(LabError, match="19092: the address is in use"):
        assign_addresses(numbered_cluster(1, 1), "127.0.0.1", 19092, held=HeldPorts())


def test_server_on_an_unrelated_address_does_not_conflict():
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        port_conflicts.reject_shared_port("127.0.0.2", port)
        with pytest.raises(OSError, match="in use"):
            port_conflicts.reject_shared_port("::1", port)


def test_limit_of_open_files_is_raised_as_far_as_the_kernel_allows(monkeypatch):
    accepted = []

    def set_limit(_, limits):
        if limits[0] > 24_576:
            raise ValueError("current limit exceeds maximum limit")
        accepted.append(limits[0])

    monkeypatch.setattr(resource, "getrlimit", lambda _: (256, resource.RLIM_INFINITY))
    monkeypatch.setattr(resource, "setrlimit", set_limit)
    process._allow_many_files()
    assert accepted == [10_240]


@pytest.mark.live
def test_exit_is_noticed_before_the_process_is_reaped(monkeypatch):
    monkeypatch.delattr(os, "pidfd_open", raising=False)
    with subprocess.Popen(["true"]) as child:
        assert lifetime.await_process_end(child.pid, 30)
