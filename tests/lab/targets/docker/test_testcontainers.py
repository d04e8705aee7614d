"""Testcontainers starts the image: as one broker with its Kafka modules, or as a whole cluster on random ports."""

import os
import re
import subprocess
from pathlib import Path

import pytest
from confluent_kafka import Producer
from tests.lab.targets.docker.engine import engine_with_image
from tests.real_clients.java_tools import java_command

from fencepost.lab.targets.docker.engine import IMAGE

pytestmark = [pytest.mark.live, pytest.mark.java, pytest.mark.thorough, pytest.mark.timeout(900)]

ARTIFACTS = ("org.testcontainers:kafka:1.21.4", "org.junit.jupiter:junit-jupiter-api:5.11.4", "kafka-clients")
IMPORTS = """
import java.util.UUID;
import java.util.stream.*;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
"""
MAIN = """
class Main {
    static Map<String, String> values;

    public static void main(String[] arguments) throws Exception {
        %s
        try (kafka) {
            values = Map.of("BOOTSTRAP_SERVERS", bootstrap, "FENCEPOST_URL", url, "FENCEPOST_TOKEN", token);
            new OrdersTest().ordersSurviveTheirLeader();
            new OrdersTest().heal();
        }
    }
}
"""
MODULES = """
import java.util.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.kafka.*;
import org.testcontainers.utility.DockerImageName;

class Main {
    public static void main(String[] arguments) throws Exception {
        var apache = DockerImageName.parse("%s").asCompatibleSubstituteFor("apache/kafka");
        var confluent = apache.asCompatibleSubstituteFor("confluentinc/cp-kafka");
        try (var kafka = new KafkaContainer(apache)) {
            kafka.start();
            send(kafka.getBootstrapServers());
        }
        try (var kafka = new ConfluentKafkaContainer(confluent)) {
            kafka.start();
            send(kafka.getBootstrapServers());
        }
        try (var kafka = new org.testcontainers.containers.KafkaContainer(confluent)) {
            kafka.start();
            send(kafka.getBootstrapServers());
        }
        try (var kafka = new org.testcontainers.containers.KafkaContainer(confluent).withKraft()) {
            kafka.start();
            send(kafka.getBootstrapServers());
        }
    }

    static void send(String servers) throws Exception {
        var text = new StringSerializer();
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", servers), text, text)) {
            producer.send(new ProducerRecord<>("orders", "tea")).get();
        }
    }
}
"""


def java_example(page):
    return re.search(r"```java\n(.*?)```", (Path(__file__).parents[4] / "docs" / page).read_text(), re.DOTALL)[1]


def test_clients_and_the_http_api_work_through_random_ports(tmp_path):
    example = Path(__file__).parents[3] / "ui/examples/OrdersTest.java"
    test = example.read_text().replace("System.getenv", "Main.values.get")
    run_java(
        tmp_path, IMPORTS + test + MAIN % java_example("containers.md").replace('<>("fencepost")', f'<>("{IMAGE}")')
    )


def test_java_kafka_modules_start_a_broker(tmp_path):
    run_java(tmp_path, MODULES % f"{IMAGE}:latest")


def test_python_kafka_module_starts_a_broker():
    engine_with_image().close()
    errors = []
    with pytest.importorskip("testcontainers.community.kafka").KafkaContainer(IMAGE) as kafka:
        producer = Producer({"bootstrap.servers": kafka.get_bootstrap_server()})
        producer.produce("orders", b"tea", on_delivery=lambda error, _: errors.append(error))
        producer.flush(60)
    assert errors == [None]


def run_java(tmp_path, source):
    engine_with_image().close()
    *java, jars = java_command("kafka-testcontainers-modules", ARTIFACTS, "4.2.0")
    (tmp_path / "Main.java").write_text(source)
    for command in (["javac", "-cp", jars, "Main.java"], [*java, f"{jars}{os.pathsep}.", "Main"]):
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
