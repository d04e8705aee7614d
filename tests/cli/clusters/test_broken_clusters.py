"""A cluster that was stopped with damaged disks starts again, and each remedy that `up` prints works."""

import json
import re
import shlex
import time

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from tests.cli.command_line import Shell
from tests.doubles.waiting import SOON_S, eventually

pytestmark = [pytest.mark.live, pytest.mark.thorough]

WRITTEN = [f"record-{number}" for number in range(10)]
WAYS = ("cut", "zeros", "wrong-byte", "empty", "missing")
FAULTS = {
    **{verb: verb for verb in ("power-off", "torn-write", "wipe", "disk-error", "disk-full")},
    **{f"damage-{way}": f"damage --way {way} --file orders-0/*.log" for way in WAYS},
    "bit-rot": "bit-rot --file orders-0/*.log",
    "disk-lie": "power-off",
}
SYNCED = "--config=log.flush.interval.messages=1"


class Cluster:
    """Three brokers with the topics `orders` and `healthy`, which every start names."""

    def __init__(self, home):
        self.shell = Shell(home)
        self.data = home / "default" / "data"

    def run(self, *arguments):
        result = self.shell.run(*arguments)
        assert result.returncode == 0, result.stderr
        return result

    def up(self, *options):
        """Start the cluster, and return its offline partitions."""
        topics = ("--topic=orders:1:3", "--topic=healthy:1:3")
        started = self.run("up", "-d", "--port=0", "--profile=steady", "--json", *topics, *options)
        ready, self.warnings = json.loads(started.stdout), started.stderr
        login = ready.get("client_properties", {}).get("librdkafka", {})
        self.client_config = {"bootstrap.servers": ready["bootstrap"], **login}
        return ready.get("offline_partitions", [])

    def run_remedies(self):
        for command in re.findall(r"^  fencepost (.+)$", self.warnings, re.MULTILINE):
            self.run(*shlex.split(command))

    def write(self, topic, values):
        errors, producer = [], Producer(self.client_config)
        for value in values:
            producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
            producer.flush(SOON_S)
        assert errors == [None] * len(values)

    def records(self, topic):
        """Write a last record, and return those before it."""
        self.write(topic, ["last"])
        consumer = Consumer({**self.client_config, "group.id": "-", "enable.auto.commit": False, "check.crcs": True})
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        values, deadline_s = [], time.monotonic() + 2 * SOON_S
        try:
            while "last" not in values:
                message = consumer.poll(SOON_S)
                assert message is not None and time.monotonic() < deadline_s, values
                if message.error() is None:
                    values.append(message.value().decode())
                else:  # a leader finds a corrupt batch only when it reads it, and then hands over
                    assert message.error().code() == KafkaError.INVALID_MSG
        finally:
            consumer.close()
        return values[:-1]

    def cut_last_record(self):
        """Damage each replica of `orders`, and return what the files contained."""
        contents = {path: path.read_bytes() for path in self.data.glob("b?/orders-0/*.log")}
        for path, content in contents.items():
            path.write_bytes(content[:-1])
        return contents


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path)
    yield cluster
    cluster.shell.run("down")


def test_offline_partition_is_named_and_the_printed_election_recovers_it(cluster, tmp_path):
    cluster.up("--security=sasl")
    cluster.write("orders", WRITTEN)
    cluster.write("healthy", WRITTEN)
    cluster.run("down")
    cluster.cut_last_record()
    ready_file = cluster.shell.environment["FENCEPOST_READY_FILE"] = str(tmp_path / "ready")

    offline = cluster.up("--ready-file", ready_file, "--topic=new:1:3")
    assert offline == ["orders-0"]
    assert "orders-0 is offline" in cluster.warnings
    cluster.run("container", "health")
    assert cluster.records("healthy") == WRITTEN

    cluster.run_remedies()
    assert cluster.records("orders") == WRITTEN[:-1]


def test_restart_with_an_unreadable_log_needs_only_one_broker(cluster, tmp_path):
    cluster.up()
    cluster.run("topics", "--create", "--topic=single", "--replica-assignment=1")
    cluster.write("orders", WRITTEN)
    cluster.write("single", WRITTEN)
    cluster.run("break", "stop", "b1")  # so that it is not the last leader of `orders`
    cluster.run("down")
    segments = {broker: cluster.data / broker / "orders-0" / f"{0:020}.log" for broker in ("b1", "b2", "b3")}
    for broker, segment in segments.items():
        segment.rename(tmp_path / broker)
        segment.mkdir()
    failed = cluster.shell.run("up", "-d")
    assert failed.returncode == 4 and "0.log cannot be read" in failed.stderr

    for broker in ("b2", "b3"):
        segments[broker].rmdir()
        (tmp_path / broker).rename(segments[broker])
    offline = cluster.up("--topic=new:1:3")
    assert offline == ["single-0"]
    assert re.search(r"b1 could not start: .*0\.log cannot be read", cluster.warnings)
    assert cluster.records("orders") == WRITTEN

    segments["b1"].parent.rename(tmp_path / "moved-out")
    cluster.run_remedies()
    assert cluster.records("single") == WRITTEN


def test_restart_with_restored_files_recovers_every_record(cluster):
    cluster.up()
    cluster.write("orders", WRITTEN)
    cluster.run("down")
    contents = cluster.cut_last_record()
    offline = cluster.up("--sample")
    assert offline == ["orders-0"]
    assert "orders-0/00000000000000000000.log" in cluster.run("logs").stdout

    cluster.run("down")
    for path, content in contents.items():
        path.write_bytes(content)
    offline = cluster.up()
    assert offline == []
    assert cluster.records("orders") == WRITTEN


@pytest.mark.extended_except("power-off-b1")
@pytest.mark.parametrize("victims", ["b1", "brokers"])
@pytest.mark.parametrize("fault", FAULTS)
def test_restart_after_disk_fault_serves_the_remaining_records(cluster, fault, victims):
    cluster.up("--controllers=1", *([SYNCED] if fault == "disk-lie" else []))
    if fault == "disk-lie":
        cluster.run("break", "disk-lie", victims)
    cluster.write("orders", WRITTEN)
    if fault.startswith("damage"):  # a clean stop records that the log is synced
        cluster.run("down")
        cluster.up()
    cluster.run("break", *FAULTS[fault].split(), victims)
    cluster.run("down")

    offline = cluster.up()
    cluster.run_remedies()
    if (fault, victims) == ("damage-wrong-byte", "brokers"):  # reads may stop at a batch that no replica can repair
        cluster.write("orders", ["new"])
        assert cluster.records("healthy") == []
        return
    records = cluster.records("orders")
    if victims == "b1" or fault in ("disk-error", "disk-full"):
        assert (offline, records) == ([], WRITTEN)
    else:
        assert records == WRITTEN[: len(records)]


def test_restart_with_a_failed_log_directory_says_to_restart_its_broker(cluster, tmp_path):
    # With a minimum of one, only the broker that stopped last could lead `orders`, and that can be b1.
    cluster.up("--config=log.dirs=/disk1,/disk2", "--config=min.insync.replicas=2", "--topic=single:6:1")
    cluster.write("orders", WRITTEN)
    cluster.run("down")
    disk = cluster.data / "b1" / "log-dirs" / "disk2"
    on_disk = sorted(path.name for path in disk.glob("single-*"))
    disk.rename(tmp_path / "unmounted")
    disk.touch()

    offline = cluster.up()
    assert offline == on_disk != []
    disk.unlink()
    (tmp_path / "unmounted").rename(disk)
    cluster.run_remedies()
    eventually(lambda: all(row["leader"] for row in cluster.shell.run_json("topic", "describe")))
    assert cluster.records("orders") == WRITTEN


def test_restart_without_a_later_broker_says_to_add_it(cluster, tmp_path):
    scenario = tmp_path / "growing.yaml"
    brokers = [{"id": "b1"}, {"id": "b2"}, {"id": "b3"}, {"id": "b4", "joins-later": True}]
    scenario.write_text(json.dumps({"lab": "v2", "name": "growing", "cluster": {"brokers": brokers}}))
    cluster.up("--from", str(scenario))
    cluster.run("break", "add-broker", "b4")
    cluster.run("topics", "--create", "--topic=single", "--replica-assignment=4")
    cluster.write("single", WRITTEN)
    cluster.run("down")

    offline = cluster.up("--from", str(scenario))
    assert offline == ["single-0"]
    cluster.run_remedies()
    assert cluster.records("single") == WRITTEN
