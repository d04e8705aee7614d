"""A fault is injected while nothing watches the cluster. Every command still knows what it did."""

import pytest
import yaml
from confluent_kafka import Producer
from tests.cli.command_line import QuickShell
from tests.doubles.waiting import eventually

pytestmark = [pytest.mark.live, pytest.mark.thorough]


def test_loss_is_shown_and_saved(tmp_path):
    shell, file = QuickShell(tmp_path), tmp_path / "lost.yaml"
    options = "--topic", "orders:1:3", "--config", "replica.lag.time.max.ms=600000", "--rack", "3"
    started = shell.run("up", "-d", "-c", "1", "--port", "0", "--profile", "steady", *options)
    try:
        assert 'one rack named "3"' in started.stderr and "a,b,c" in started.stderr
        leader = shell.partition("orders")["leader"]
        shell.run_json("break", "hold", f"{leader} -> followers(orders-0)")
        producer = Producer({"bootstrap.servers": shell.run_json("ps")["bootstrap"], "acks": 1, "client.id": "till"})
        for _ in range(7):
            producer.produce("orders", b"confidential")
        assert producer.flush(60) == 0
        eventually(lambda: "has been waiting for" in shell.run("topic", "describe").stderr)
        assert "has been waiting for" in shell.run("top", "--once").stdout
        shell.run_json("break", "kill", leader)
        eventually(lambda: "7 acknowledged records" in shell.run("topic", "describe").stderr)
        assert "7 acknowledged records" in shell.run("top", "--once").stdout
        assert shell.run("heal", "c1").returncode == 2
        assert [fault["id"] for fault in shell.run_json("heal", leader)] == ["f1", "f2"]
        saved = shell.run("new", str(file), "--from-cluster")
        text = file.read_text()
        assert shell.run("new", str(file), "--from-cluster").returncode == 2 and file.read_text() == text
    finally:
        shell.run("down", "--purge")
    lines = saved.stdout.replace("at least ", "").splitlines()  # the trace of a stalled node has a gap
    rows = [line.split() for line in lines if line.startswith(("this cluster", "the simulation"))]
    assert [row[2] for row in rows] == ["7", "7"], saved.stdout
    assert yaml.safe_load(text)["clients"]["till"]["acks"] == 1 and "confidential" not in text
