"""The guide's Compose settings on a real Docker engine. No image is pulled: without them, the test is skipped."""

import json
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from fencepost.service.suite.schedules import EXAMPLE

pytestmark = [pytest.mark.live, pytest.mark.thorough, pytest.mark.timeout(900)]

GUIDE = (Path(__file__).parents[3] / "docs/testing-compose.md").read_text()
PYTHON, POSTGRES = f"python:3.{sys.version_info.minor}-slim", "postgres:15"
COMPOSE = f"""
x-shop: &shop
  image: {PYTHON}
  init: true
  volumes: ["{EXAMPLE / "outbox"}:/shop", "{sysconfig.get_path("purelib")}:/packages"]
  environment:
    {{BOOTSTRAP_SERVERS: "kafka:9092", PGHOST: db, PGUSER: postgres, PYTHONPATH: /packages, API_HOST: 0.0.0.0}}
  depends_on: {{kafka: {{condition: service_started}}, schema: {{condition: service_completed_successfully}}}}
services:
  kafka: {{image: "apache/kafka:4.2.0"}}
  db:
    image: {POSTGRES}
    container_name: shop-db
    environment: {{POSTGRES_HOST_AUTH_METHOD: trust}}
    healthcheck: {{test: [CMD, pg_isready, -h, 127.0.0.1], interval: 1s, retries: 120}}
    ports: ["5432:5432"]
    volumes: ["backups:/backups", "./logs:/logs"]
  schema:
    image: {POSTGRES}
    command: [psql, -h, db, -U, postgres, -f, /shop/schema.sql]
    volumes: ["{EXAMPLE / "outbox"}:/shop"]
    depends_on: {{db: {{condition: service_healthy}}}}
  orders: {{<<: *shop, command: [sh, -c, "python /shop/shop.py relay & exec python /shop/shop.py api 8080"]}}
  billing: {{<<: *shop, command: [python, /shop/shop.py, billing]}}
volumes:
  backups: {{name: shop-backups}}
"""


def docker(*arguments):
    return subprocess.run(["docker", *arguments], capture_output=True, text=True, check=False)


def resources():
    listings = (("ps", "-aq"), ("volume", "ls", "-q"), ("network", "ls", "-q"))
    return {name for listing in listings for name in docker(*listing).stdout.split()}


def test_containers_get_signals_and_dependency_faults_and_are_removed(tmp_path):
    if not shutil.which("docker") or docker("image", "inspect", PYTHON, POSTGRES).returncode:
        pytest.skip(f"needs a Docker engine with the images {PYTHON} and {POSTGRES}")
    (tmp_path / "compose.yaml").write_text(COMPOSE)
    (tmp_path / "fencepost-test.yaml").write_text(re.search(r"```yaml\n(compose: .*?)```", GUIDE, re.DOTALL)[1])
    before = resources()
    options = ["--via", "orders", "--env", "MISTAKE=auto-commit", "--only", "sigkill-db", "--stall-timeout", "30s"]
    command = [sys.executable, "-m", "fencepost", "test", "--json", *options]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 1, done.stderr
    baseline, killed = json.loads(done.stdout)["schedules"]
    assert baseline["status"] == "pass"
    assert ("lost", "commit-before-write") in {(each["kind"], each["cause"]["code"]) for each in killed["findings"]}
    assert resources() == before
    assert not (tmp_path / "logs").exists()
