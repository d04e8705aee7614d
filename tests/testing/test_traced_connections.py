"""Brokers report share consumers, and clients that fail before their first request."""

from __future__ import annotations

import socket

import pytest
from tests.cli.in_process import run_in_process

from fencepost import Cluster

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.fixture(autouse=True)
def home(tmp_path_factory, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))


def test_a_failed_tls_handshake_is_reported():
    with Cluster(1, controllers=1, profile="kafka", security="tls") as cluster:
        host, port = cluster.bootstrap.rsplit(":", 1)
        with socket.create_connection((host, int(port))) as connection:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            cluster.wait("metric(failed-authentication-total) == 1")
        assert "closes a client's connection" in cluster.account()


def test_the_records_of_a_share_group_count_as_consumed():
    config = {"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1}
    with Cluster(1, {"t": 1}, controllers=1, profile="steady", config=config) as cluster:
        cluster.produce(topic="t", count=3)
        for command in (
            "configs --alter --entity-type groups --entity-name g --add-config share.auto.offset.reset=earliest",
            "console-share-consumer --topic t --group g --max-messages 3",
        ):
            done = run_in_process(*command.split(), "--bootstrap-server", cluster.bootstrap)
            assert done.returncode == 0, done.stderr
        cluster.check("consumed == 3")
