"""Faults are injected by name into the cluster of docker-compose.yml, which keeps running after the detach."""

from __future__ import annotations

import io
import os
import signal
import subprocess
import tarfile
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.cli.command_line import Shell, assert_no_loss_under_leader_faults
from tests.doubles.waiting import eventually
from tests.lab.targets.docker.compose_project import compose, running_project
from tests.lab.targets.docker.engine import engine_with_image

from fencepost.lab.targets.docker.project import complete_access, unpack_access

PROJECT = "fencepost-attached"
ENCRYPTED = "fencepost-encrypted"
NODES_WITH_TLS = """
x-environment: &environment
  FENCEPOST_CLUSTER_ID: ZmVuY2Vwb3N0LWNvbXBvcw
  FENCEPOST_VOTERS: 1@b1:19092
  FENCEPOST_NAMES: 1=b1,2=b2
  FENCEPOST_SECURITY: both
  FENCEPOST_SECURITY_DIR: /var/lib/fencepost/security
services:
  b1:
    image: fencepost
    init: true
    environment: {<<: *environment, FENCEPOST_ROLES: "broker,controller", FENCEPOST_NODE_ID: "1", FENCEPOST_NAME: b1,
      FENCEPOST_HOST: b1, FENCEPOST_DATA_DIR: /var/lib/fencepost/b1}
    volumes: ["shared:/var/lib/fencepost"]
  b2:
    image: fencepost
    init: true
    environment: {<<: *environment, FENCEPOST_ROLES: broker, FENCEPOST_NODE_ID: "2", FENCEPOST_NAME: b2,
      FENCEPOST_HOST: b2, FENCEPOST_DATA_DIR: /var/lib/fencepost/b2}
    volumes: ["shared:/var/lib/fencepost"]
volumes: {shared: {}}
"""


class Attached(Shell):
    """Runs commands against the cluster of the project."""

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return super().run(*arguments, "--name", PROJECT)


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    shell = Shell(tmp_path_factory.mktemp("fencepost"))
    with running_project(PROJECT, shell.home):
        yield shell


@pytest.fixture
def attached(shell: Shell) -> Iterator[Shell]:
    run = shell.run("attach", PROJECT, "--detach")
    assert run.returncode == 0, run.stderr
    attached = Attached(shell.home)
    yield attached
    attached.run("down")


@pytest.mark.live
def test_attached_project_accepts_faults_by_name_and_keeps_running_after_detach(attached: Shell) -> None:
    run = attached.run("topic", "create", "orders:1:3")
    assert run.returncode == 0, run.stderr
    assert_no_loss_under_leader_faults(attached, "orders", ("kill", "pause", "disconnect", "wipe"))
    assert "orders-0" in attached.run("top", "--once").stdout
    attached.run_json("break", "pause", "b2")
    down = attached.run("down")
    assert down.returncode == 0
    assert "still running, and keeps its data" in down.stdout + down.stderr
    engine = engine_with_image()
    mine = engine.containers.list(all=True, filters={"label": f"com.docker.compose.project={PROJECT}"})
    assert [each.status for each in mine] == ["running"] * 6


@pytest.mark.live
def test_ps_follows_a_broker_that_compose_stops_and_restarts(attached: Shell) -> None:
    def status() -> tuple[str, str | None, bool | None]:
        (node,) = (node for node in attached.run_json("ps")["nodes"] if node["name"] == "b2")
        return node["state"], node["crash"], node["fenced"]

    compose("restart", "b2", project=PROJECT)
    eventually(lambda: status() == ("running", None, False))
    compose("stop", "b2", project=PROJECT)
    eventually(lambda: status() == ("stopped", None, True))
    compose("start", "b2", project=PROJECT)
    eventually(lambda: status() == ("running", None, False))
    attached.run_json("break", "kill", "b2")
    assert status()[0] != "running"


@pytest.mark.live
@pytest.mark.parametrize("first", ["disconnect", "kill"])
def test_node_that_died_while_disconnected_is_reconnected(attached: Shell, first: str) -> None:
    faults = {verb: attached.run_json("break", verb, "b2")["id"] for verb in ("disconnect", "kill")}
    attached.run_json("heal", faults.pop(first))
    attached.run_json("heal", *faults.values())
    eventually(lambda: [node["fenced"] for node in attached.run_json("ps")["nodes"] if node["name"] == "b2"] == [False])


@pytest.mark.live
def test_faults_of_a_killed_supervisor_are_listed_and_healed(attached: Shell) -> None:
    attached.run_json("break", "disconnect", "b2")
    attached.run_json("break", "kill", "b3")
    os.kill(attached.run_json("ps")["supervisor_pid"], signal.SIGKILL)
    eventually(lambda: Shell(attached.home).run("attach", PROJECT, "--detach").returncode == 0)
    assert [fault["step"] for fault in attached.run_json("faults")] == [{"disconnect": "b2"}, {"kill": "b3"}]
    attached.run_json("heal", "all")
    eventually(lambda: [node["fenced"] for node in attached.run_json("ps")["nodes"][3:]] == [False] * 3)


@pytest.mark.live
def test_attached_nodes_that_require_tls_accept_faults(shell: Shell, tmp_path: Path) -> None:
    file = tmp_path / "compose.yml"
    file.write_text(NODES_WITH_TLS)
    named = ("--name", ENCRYPTED)
    try:
        compose("up", "--detach", project=ENCRYPTED, file=file)
        run = shell.run("attach", ENCRYPTED, "--detach")
        assert run.returncode == 0, run.stderr
        folder = Path(run.stderr.partition("Client credentials: ")[2].partition("\n")[0])
        assert "sasl.username=client\n" in (folder / "librdkafka.properties").read_text()
        eventually(lambda: [node["fenced"] for node in shell.run_json("ps", *named)["nodes"]] == [False, False])
        shell.run_json("break", "disconnect", "b2", *named)
        eventually(lambda: shell.run_json("ps", *named)["nodes"][1]["state"] == "unreachable")
        rejected = shell.run("break", "expire-certificate", "b1", *named)
        assert "Cannot expire the certificates of a Compose project." in rejected.stderr
        shell.run_json("heal", "all", *named)
        eventually(lambda: [node["fenced"] for node in shell.run_json("ps", *named)["nodes"]] == [False, False])
    finally:
        shell.run("down", *named)
        compose("down", "--volumes", project=ENCRYPTED, file=file)
    assert not folder.exists(), "detaching should delete the copied keys"


def test_security_folder_copy_omits_user_files_and_the_keys_of_single_brokers(tmp_path: Path) -> None:
    files = {"ca.pem": b"a key", "truststore.jks": b"\xfe\xed", "mine.pem": b"a key", "broker-b2.pem": b"a key"}
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(f"security/{name}")
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
    unpack_access(packed.getvalue(), tmp_path / "copy")
    assert [(file.name, file.read_text()) for file in (tmp_path / "copy").iterdir()] == [("ca.pem", "a key")]


def test_security_folder_is_not_copied_until_its_keys_are_complete() -> None:
    docker = pytest.importorskip("docker")
    names: list[str] = []

    def get_archive(path: str) -> tuple[list[bytes], None]:
        if not names:
            raise docker.errors.NotFound(path)
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w") as archive:
            for name in names:
                archive.addfile(tarfile.TarInfo(f"security/{name}"))
        return [packed.getvalue()], None

    for name in ("users.properties", "ca.pem", "nodes.pem", "client.properties"):
        assert complete_access(SimpleNamespace(get_archive=get_archive), "/security") is None
        names.append(name)
    assert complete_access(SimpleNamespace(get_archive=get_archive), "/security") is not None


@pytest.mark.live
def test_unknown_project_error_lists_the_existing_projects(shell: Shell) -> None:
    run = shell.run("attach", "shop")
    assert run.returncode == 2
    assert "The Compose project shop has no Fencepost node." in run.stderr
    assert PROJECT in run.stderr
