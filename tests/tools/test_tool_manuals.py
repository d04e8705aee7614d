"""Runs the examples in the pages about tools, security, external clusters and the schema registry."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.doubles.manual import blocks

from fencepost import Cluster
from fencepost.lab.home import last_data_directory

pytestmark = pytest.mark.live

AS_UP = {"fencepost.safeguards.enable": True}


def run_session(page, cluster, directory):
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path, "BOOTSTRAP_SERVERS": cluster.bootstrap}
    for step in re.split(r"(?m)^\$ ", blocks(page, "console")[0])[1:]:
        command, _, expected = step.partition("\n")
        output = subprocess.check_output(command, shell=True, cwd=directory, env=environment, text=True)
        assert " ".join(output.split()).startswith(" ".join(expected.split()))


@pytest.mark.thorough
def test_tools_example_runs(tmp_path):
    with Cluster(brokers=1, controllers=1, config=AS_UP) as cluster:
        run_session("tools.md", cluster, tmp_path)


@pytest.mark.thorough
def test_authentication_examples_run():
    mutual_tls = {"listener.name.sasl_ssl.ssl.client.auth": "required"}
    with Cluster(brokers=1, controllers=1, security="both", config=AS_UP | mutual_tls) as cluster:
        folder = last_data_directory(cluster.name) / "security"
        run_session("security.md", cluster, folder)
        (folder / "smoke.yaml").write_text(blocks("existing-cluster.md", "yaml")[0])
        run_session("existing-cluster.md", cluster, folder)
