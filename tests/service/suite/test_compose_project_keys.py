"""A project that uses Compose's less common keys, on a real engine. Its services exit unless every key took effect."""

import json
import os
import secrets
import shutil
import subprocess
import sys
import sysconfig

import pytest

from fencepost.service.suite.schedules import EXAMPLE

pytestmark = [pytest.mark.live, pytest.mark.thorough, pytest.mark.timeout(900)]

PYTHON = f"python:3.{sys.version_info.minor}-slim"
COMPOSE = """
name: fencepost-keys
services:
  redpanda:
    image: redpandadata/redpanda:v25.1.1
    command: [redpanda, start, --advertise-kafka-addr, "redpanda:19314", --schema-registry-addr, "0.0.0.0:19315"]
  base:
    build: {dockerfile_inline: "FROM ${BASE_IMAGE}\\nCOPY version /"}
  builder: {image: fencepost-keys-app, build: .}
  db:
    image: "${BASE_IMAGE}"
    command: [python, -m, http.server, "8000"]
    logging: {driver: none}
    post_start: [{command: [sh, -c, "sleep 1; touch /hooked"]}]
    healthcheck: {test: [CMD, test, -e, /hooked], interval: 1s, retries: 60}
  migrate:
    image: "${BASE_IMAGE}"
    command: [python, -c, "import urllib.request as r; r.urlretrieve('http://db:8000/hooked', '/state/migrated')"]
    volumes_from: [api]
    depends_on: {db: {condition: service_healthy}}
  api:
    image: fencepost-keys-app:latest
    command: [python, /api.py]
    volumes: ["state:/state"]
    ipc: shareable
    healthcheck: {test: [CMD, test, -e, /ready], interval: 1s, retries: 60}
  billing:
    image: fencepost-keys-app
    command: [python, /checked.py]
    environment: {BOOTSTRAP_SERVERS: "broker:19314", PYTHONPATH: /packages, VERSION: "${VERSION}"}
    volumes: ["${PACKAGES}:/packages"]
    volumes_from: [api]
    ipc: service:api
    links: ["db:database", "redpanda:broker"]
    depends_on: {api: {condition: service_healthy}, migrate: {condition: service_completed_successfully}}
    configs: [settings]
    secrets: [token]
    post_start: [{command: [touch, /tmp/started]}]
    pre_stop: [{command: [touch, /state/stopping]}]
    stop_signal: SIGINT
    stop_grace_period: 1m30s
configs:
  settings: {content: "price = $$5"}
secrets:
  token: {environment: TOKEN}
volumes:
  state:
"""
DOCKERFILE = "FROM fencepost-keys-base\nCOPY *.py /\nSTOPSIGNAL SIGUSR1\n"
API = """
import http.server, pathlib, signal, sys, time
signal.signal(signal.SIGUSR1, lambda *_: sys.exit(print("api got its image's signal", flush=True)))
time.sleep(2)
server = http.server.HTTPServer(("", 8080), http.server.SimpleHTTPRequestHandler)
pathlib.Path("/ready").touch()
server.serve_forever()
"""
CHECKED = """
import os, pathlib, runpy, signal, time, urllib.request
read = lambda path: pathlib.Path(path).read_text()
is_restart = os.path.exists("/state/ran")
print("restarted after pre_stop" if os.path.exists("/state/stopping") else "first start", flush=True)
pathlib.Path("/state/ran").touch()
assert (read("/version"), read("/settings"), read("/run/secrets/token")) == (os.environ["VERSION"], "price = $5", "t")
assert os.path.exists("/state/migrated")
for url in ["database:8000", "redpanda:19315/subjects"] + ([] if is_restart else ["api:8080"]):
    urllib.request.urlopen(f"http://{url}")
while not os.path.exists("/tmp/started"):
    time.sleep(0.1)
def stop(*_):
    print("billing got its service's signal", flush=True)
    signal.raise_signal(signal.SIGTERM)
signal.signal(signal.SIGINT, stop)
runpy.run_path("/billing.py", run_name="__main__")
"""


def image_ids(*names):
    command = ["docker", "image", "inspect", "--format", "{{.Id}}", *names]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()


@pytest.mark.parametrize("relay_image", ["", PYTHON], ids=["default", "relay"])
def test_keys_take_effect_and_the_image_is_new(tmp_path, relay_image):
    if not shutil.which("docker") or not image_ids(PYTHON):
        pytest.skip(f"needs a Docker engine with the image {PYTHON}")
    version = secrets.token_hex()
    variables = f"BASE_IMAGE={PYTHON}\nPACKAGES={sysconfig.get_path('purelib')}\nVERSION={version}\nTOKEN=t\n"
    files = {"compose.yaml": COMPOSE, ".env": variables, "version": version, "api.py": API, "checked.py": CHECKED}
    for name, text in {**files, "Dockerfile": DOCKERFILE}.items():
        (tmp_path / name).write_text(text)
    shutil.copy(EXAMPLE / "billing.py", tmp_path)
    options = "--compose compose.yaml --service api,billing --dependency db=database:8000 --only sigterm-writing"
    command = [sys.executable, "-m", "fencepost", "test", "--json", "--report", "report", *options.split()]
    command += ["--input", "orders", "--output", "invoices"]
    own_images = image_ids("fencepost-keys-base", "fencepost-keys-app")
    environment = {**os.environ, "FENCEPOST_RELAY_IMAGE": relay_image}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert {each["status"] for each in json.loads(done.stdout)["schedules"]} <= {"pass", "warn"}
    logs = "".join(path.read_text() for path in (tmp_path / "report").rglob("*.log") if "sigterm" in str(path))
    assert image_ids("fencepost-keys-base", "fencepost-keys-app") == own_images
    assert "Traceback" not in logs
    assert "Error response from daemon" not in logs
    assert (logs.count("first start"), logs.count("restarted after pre_stop")) == (1, 1)
    assert "api got its image's signal" in logs
    assert "billing got its service's signal" in logs
