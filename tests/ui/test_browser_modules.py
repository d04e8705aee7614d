"""Which modules an exported site gets, and what it does without Node.js."""

import subprocess
import sys

import pytest

from fencepost.ui.browser.bytecode import Bytecode, bytecode
from fencepost.ui.browser.modules import reachable_files
from fencepost.ui.workers.job_table import JOBS, SESSIONS


def test_only_modules_that_the_worker_can_import_are_reachable():
    used = {
        "fencepost/__init__.py": b"",
        "fencepost/ui/__init__.py": b"import fencepost.by_package",
        "fencepost/ui/workers/__init__.py": b"import json",
        "fencepost/ui/workers/worker.py": b"def f():\n    try: pass\n    except E: from fencepost import late",
        "fencepost/ui/jobs/run_jobs.py": b"from fencepost.by_job import name",
        "fencepost/base/trace/listed.py": b"",
        "fencepost/by_job.py": b"import fencepost.ui.workers.worker",
        "fencepost/by_package.py": b"",
        "fencepost/late.py": b"",
    }
    assert reachable_files(used | {"fencepost/ui/web/server.py": b"import fencepost.late"}) == set(used)


def test_site_keeps_its_source_code_with_a_warning_if_node_is_missing(tmp_path, monkeypatch, caplog):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    assert bytecode({}, b"", b"") == Bytecode()
    assert "needs Node.js" in caplog.text


@pytest.mark.thorough
@pytest.mark.live
def test_discovered_workloads_load_without_grpc_which_the_browser_lacks():
    program = "import sys; sys.modules['grpc'] = None\n"
    program += "from fencepost.scenario.workloads.registry import workload_kinds; assert workload_kinds()"
    subprocess.run([sys.executable, "-c", program], check=True)


@pytest.mark.thorough
@pytest.mark.live
def test_simulator_and_jobs_load_without_the_live_runtime_which_a_site_omits():
    jobs = [entry.target.partition(":")[0] for entry in (*JOBS.values(), *SESSIONS.values())]
    program = "import sys; sys.modules['grpc'] = sys.modules['fencepost.runtime.live'] = None\n"
    program += f"import fencepost.scenario.run.backends.launch, fencepost.server.node.node, {', '.join(jobs)}"
    subprocess.run([sys.executable, "-c", program], check=True)
