"""The manual's Testcontainers example starts the image on random ports, and its JUnit example passes against that."""

import os
import re
import subprocess
from pathlib import Path

import pytest
from tests.clients.java_tools import java_command
from tests.lab.targets.docker.engine import engine_with_image

pytestmark = [pytest.mark.live, pytest.mark.java, pytest.mark.thorough, pytest.mark.timeout(900)]

ARTIFACTS = ("org.testcontainers:testcontainers:1.21.4", "org.junit.jupiter:junit-jupiter-api:5.11.4", "kafka-clients")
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


def java_example(page):
    return re.search(r"```java\n(.*?)```", (Path(__file__).parents[4] / "docs" / page).read_text(), re.DOTALL)[1]


def test_clients_and_the_http_api_work_through_random_ports(tmp_path):
    engine_with_image().close()
    *java, jars = java_command("kafka-testcontainers", ARTIFACTS, "4.2.0")
    example = Path(__file__).parents[3] / "ui/examples/OrdersTest.java"
    test = example.read_text().replace("System.getenv", "Main.values.get")
    (tmp_path / "Main.java").write_text(IMPORTS + test + MAIN % java_example("containers.md"))
    for command in (["javac", "-cp", jars, "Main.java"], [*java, f"{jars}{os.pathsep}.", "Main"]):
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
