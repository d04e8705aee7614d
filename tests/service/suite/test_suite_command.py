"""`fencepost test` on real services, including the commands of its guide."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process
from tests.doubles.manual import blocks, session
from tests.service.suite.recorded_runs import AVRO, JOIN, PROTOBUF, SERVICES, SUM, SUM_CONTRACT

pytestmark = [pytest.mark.live, pytest.mark.thorough, pytest.mark.timeout(900)]

GUIDE = (Path(__file__).parents[3] / "docs/testing-a-service.md").read_text()
COPY, EXAMPLE, FIXED, _, SQLITE = re.findall(r"^\$ (.*)", GUIDE, re.MULTILINE)
TOPICS = "--input orders --output invoices"


@pytest.fixture(autouse=True)
def _environment(monkeypatch):
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    monkeypatch.setenv("SERVICES", str(SERVICES))


@pytest.fixture
def fencepost_test(tmp_path):
    def run(arguments, exit_code=0):
        done = run_in_process("test", *shlex.split(arguments), directory=tmp_path)
        assert done.returncode == exit_code, done.stdout + done.stderr
        return done

    return run


@pytest.fixture
def shell(tmp_path):
    def run(command, exit_code=0):
        done = subprocess.run(command, shell=True, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == exit_code, done.stdout + done.stderr
        return done

    return run


def causes(done, schedule):
    (result,) = [each for each in json.loads(done.stdout)["schedules"] if each["name"] == schedule]
    return {(finding["kind"], finding["cause"]["code"]) for finding in result["findings"]}


def test_the_example_fails_with_its_fix(shell):
    shell(COPY)
    assert "Fix: set acks=all." in shell(EXAMPLE, 1).stdout
    assert "already exists" in shell(COPY, 2).stderr


@pytest.mark.extended
def test_the_example_passes_after_one_change(shell, tmp_path):
    shell(COPY)
    example = tmp_path / "billing.py"
    example.write_text(example.read_text().replace('ACKS = "1"', 'ACKS = "all"'))
    (tmp_path / "fencepost-test.yaml").write_text(re.search(r"```yaml\n(.*?)```", GUIDE, re.DOTALL)[1])
    assert "PASS  leader-loss" in shell(FIXED).stdout


@pytest.mark.extended
def test_the_sqlite_example_is_exactly_once(shell):
    shell(COPY)
    assert "PASS  sigkill-committing" in shell(SQLITE).stdout


@pytest.mark.extended
def test_the_documented_scenario_with_a_program_runs(shell, tmp_path):
    shell(COPY)
    (tmp_path / "billing-failover.yaml").write_text(blocks("reference/programs.md", "yaml")[0])
    ((command, _),) = session(blocks("reference/programs.md", "console")[0])
    checks = json.loads(shell(f"{command} --json").stdout)["checks"]
    assert [check["outcome"] for check in checks if check["id"] == "billing"] == ["holds"]


def test_program_is_not_executed_without_allow_exec(tmp_path):
    (tmp_path / "s.yaml").write_text(
        "{lab: v1, name: s, cluster: {topics: {t: {}}}, clients: {app: {run: [touch, executed]}}}"
    )
    assert run_in_process("validate", "s.yaml", directory=tmp_path).returncode == 0
    for command in ("run s.yaml", "run s.yaml --on local", "explore s.yaml --seeds 1"):
        rejected = run_in_process(*command.split(), directory=tmp_path)
        assert rejected.returncode == 2 and "--allow-exec" in rejected.stderr
    assert not (tmp_path / "executed").exists()


@pytest.mark.extended_except("avro")
@pytest.mark.parametrize(
    ("arguments", "contract"),
    [
        (f"{AVRO} -- python avro_billing.py", "expect: {invoices: [1, 0, 1]}"),
        (f"{PROTOBUF} -- python protobuf_billing.py", "expect: {invoices: [1, 0, 1]}"),
        (f"{JOIN} -- python joiner.py {{broker}}", "expect: {invoices: [1, 0]}"),
        (SUM, SUM_CONTRACT),
        (SUM.replace("--statement", "--list"), "{like-baseline: final-values, parallel: true}"),
    ],
    ids=["avro", "protobuf", "join", "totals", "final-values"],
)
def test_baseline_runs_with_each_kind_of_input_and_output(fencepost_test, tmp_path, arguments, contract):
    """Their verdicts under faults are in test_recorded_runs."""
    shutil.copytree(SERVICES, tmp_path, dirs_exist_ok=True)
    (tmp_path / "fencepost-test.yaml").write_text(contract)
    done = fencepost_test(f"--json --report saved --only baseline {arguments}")
    assert json.loads(fencepost_test("--json --recheck saved").stdout) == json.loads(done.stdout)


@pytest.mark.extended
def test_background_commit_ahead_of_a_database_write_is_caught(shell, tmp_path):
    (tmp_path / "fencepost-test.yaml").write_text("{expect: {results: 1}, cycle: 6}")  # for a short baseline
    options = "--input orders --results 'cat {dir}/rows' --only sigkill-after-commit --stall-timeout 20s"
    done = shell(f'fencepost test --json {options} -- python "$SERVICES/auto_committer.py"', 1)
    assert causes(done, "sigkill-after-commit") == {("lost", "commit-before-write")}


@pytest.mark.extended_except("exit 3")
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("-- ./missing", "Cannot execute './missing'"),
        ("-- sh -c 'echo no config; exit 3'", "status 3 before it connected. The end of its log:\n  | no config"),
        ("--start-timeout 1s -- sleep 600", "did not connect"),
        ("-- sh -c 'echo trying kafka:9092; sleep 600'", "its log names kafka:9092"),
    ],
)
def test_a_program_that_does_not_start_gets_a_specific_error(fencepost_test, arguments, message):
    error = fencepost_test(f"{TOPICS} {arguments}", 4).stderr
    assert message in error
    assert "missing" in arguments or "Committed no offsets." in error


@pytest.mark.extended
def test_crash_loop_and_missing_topic_are_named_although_the_program_commits(shell):
    error = shell(f'fencepost test {TOPICS} --start-timeout 10s -- python "$SERVICES/crasher.py"', 4).stderr
    assert "exited with status 1" in error
    assert "Asked in vain for rates (UNKNOWN_TOPIC_OR_PARTITION)" in error


HANG = """
lab: v1
name: hang
duration: 10m
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, offsets.topic.replication.factor: 1}
  topics: {orders: {}, invoices: {}}
clients:
  app: {run: [sh, -c, 'exec python "$SERVICES/copier.py"'], verify: {input: orders, output: invoices}}
steps:
  - {id: moved, at: 0s, fail: b1, clients: [app], apis: [OffsetFetch], error: NOT_COORDINATOR, count: 1}
  - {id: up, when: working(app), timeout: 8m}
"""


@pytest.mark.extended
def test_stall_that_looks_like_a_library_hang_is_inconclusive(shell, tmp_path):
    (tmp_path / "hang.yaml").write_text(HANG)
    checks = json.loads(shell("fencepost run hang.yaml --allow-exec --json", 3).stdout)["checks"]
    (detail,) = [check["detail"] for check in checks if check["id"] == "app"]
    assert "stalled until it was restarted" in detail


FORWARDER = """
import os, sys, time
from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]})
with open(sys.argv[1], "a+b") as inbox:
    while True:
        if line := inbox.readline():
            producer.produce("invoices", line.strip())
        else:
            time.sleep(0.05)
"""


@pytest.mark.extended
def test_service_gets_its_input_from_a_feed_once_it_is_ready(fencepost_test, tmp_path):
    (tmp_path / "forwarder.py").write_text(FORWARDER)
    feed = 'test -e {dir}/inbox && echo "$FENCEPOST_VALUE" >> {dir}/inbox'
    (tmp_path / "fencepost-test.yaml").write_text(json.dumps({"feed": feed, "expect": {"invoices": 1}, "cycle": 6}))
    done = fencepost_test("--json --only baseline -- python forwarder.py {dir}/inbox")
    (baseline,) = json.loads(done.stdout)["schedules"]
    assert baseline["status"] == "pass"
    assert baseline["inputs"] == baseline["outputs"] > 0
