"""The values of variables and headers reach a program, and no saved file."""

import base64
import gzip
import os
import re
import shlex
import subprocess
import sys

import pytest

from fencepost.scenario.language.programs.secret_values import saved_override, saved_value, without_secrets
from fencepost.service.processes.logs import LogReader
from fencepost.service.processes.masking import Mask
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.suite.schedules import EXAMPLE

PASSWORD, TOKEN = "example-password-1", "example-token-2"


@pytest.mark.parametrize(
    ("value", "saved"),
    [("1", "{env:X}"), ("db://me:pw@{db}", "{env:X}"), ("http://{api}", "http://{api}"), ("a {env:Y}", "a {env:Y}")],
)
def test_only_placeholders_are_saved(value, saved):
    assert saved_value("X", value, is_header=False) == saved


def test_variants_topics_and_overrides_have_no_values():
    program = {"env": {"A": PASSWORD}, "verify": {"inputs": {"orders": {"headers": {"X-Key": TOKEN}}}}}
    document = {"clients": {"app": program}, "variants": {"other": {"patch": {"clients": {"app": program}}}}}
    saved = str(without_secrets(document))
    assert "example" not in saved and "{env:HEADER_X_KEY}" in saved
    assert program["env"] == {"A": PASSWORD}
    assert saved_override(f"clients/app/env/A={PASSWORD}") == 'clients/app/env/A="{env:A}"'


def test_log_is_masked_in_place_except_for_short_values_and_topics(tmp_path):
    env = {"RETRIES": "1", "LEVEL": "debug", "TOPIC": "invoices", "URL": "postgres://me:hunter22@{db}/shop"}
    mask = Mask.for_logs({"env": env, "verify": {"output": ["invoices"]}})
    log = tmp_path / "app-1.log"
    log.write_text("debug: 1 record for invoices, password hunter22\n")
    assert LogReader(log, mask=mask).new_lines() == log.read_text().splitlines()
    assert log.read_text() == "debug: 1 record for invoices, password ********\n"


def test_records_keep_their_topics_words_and_numbers():
    mask = Mask.for_records({"env": {"A": PASSWORD, "FIELD": "amount", "LIMIT": "100000"}})
    record = ServiceRecord(None, b'{"amount": 100000}', (("auth", PASSWORD.encode()),), PASSWORD)
    assert mask.in_data(record) == ServiceRecord(None, record.value, (("auth", b"*" * len(PASSWORD)),), PASSWORD)


@pytest.mark.thorough
@pytest.mark.live
def test_saved_test_has_no_secret_and_can_be_checked_again(tmp_path):
    def fencepost(*words):
        command = [sys.executable, "-m", "fencepost", *words]
        environment = {**os.environ, "FENCEPOST_HOME": str(tmp_path / "home")}
        return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    billing = shlex.join([sys.executable, str(EXAMPLE / "billing.py")])
    (tmp_path / "start.sh").write_text(f'echo "logging in with $DB_PASSWORD"\nexec {billing}\n')
    secrets = ("--env", f"DB_PASSWORD={PASSWORD}", "--header", f"Authorization=Bearer {TOKEN}")
    topics = ("--input", "orders", "--output", "invoices")
    done = fencepost("test", *topics, "--only", "baseline", *secrets, "--report", "out", "--", "sh", "start.sh")
    assert done.returncode == 0, done.stdout + done.stderr
    assert f"logging in with {'*' * len(PASSWORD)}\n" in (tmp_path / "out/baseline/service-1.log").read_text()
    for path in filter(os.path.isfile, (tmp_path / "out").rglob("*")):
        content = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
        content += b"".join(
            base64.b64decode(text + b"==") for text in re.findall(rb"(?:[A-Za-z0-9+/]{4}){5,}", content)
        )
        assert not re.search(rb"example-(password|token)", content), path

    assert fencepost("test", "--recheck", "out").returncode == 0
    repeated = fencepost("run", "out/baseline/scenario.yaml", "--allow-exec", "--no-report")
    assert repeated.returncode == 2 and "DB_PASSWORD, HEADER_AUTHORIZATION" in repeated.stderr
