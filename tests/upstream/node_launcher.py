"""Forks the Fencepost nodes of one test JVM. Reads a JSON request per line on stdin, and responds on stdout.

`fencepost up` does not fit, because Kafka's tests choose each node's ID and configs. The safeguards are off.
"""

# ruff: noqa: E402 - gRPC reads its environment when it is imported

import gc
import json
import os
import sys
import traceback
from functools import partial
from pathlib import Path

from fencepost.runtime.live.processes.process import die_with_parent, prepare_for_nodes

prepare_for_nodes()

from tests.upstream.node_probe import HOST, ProbedNode

from fencepost.base.config.configs import DEFINITIONS, check_config
from fencepost.base.errors import KafkaError
from fencepost.base.log_dirs import folder_of
from fencepost.base.security.listeners import Listener
from fencepost.runtime.live.processes.launch_spec import LaunchSpec
from fencepost.runtime.live.processes.node_process import CRASHED, run_node
from fencepost.server.node.config import NodeConfig, Voter

_ADVERTISED_HOST = "localhost"  # as in the tests' listeners and voters


def check(configs):
    """Return the names of the configs that a node would reject."""
    rejected = []
    for name, value in configs.items():
        try:
            check_config(DEFINITIONS, name, value)
        except KafkaError:
            rejected.append(name)
    return rejected


def start(**spec):
    """Fork a node, and return its process ID."""
    parent = os.getpid()
    if pid := os.fork():
        return pid
    code = CRASHED
    try:
        die_with_parent(parent)
        os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
        code = _run(spec)
    except Exception:  # noqa: BLE001 - the child must never return to the launcher's loop
        traceback.print_exc()
    finally:
        os._exit(code)


def status(pid):
    """Return "running", "stopped" or "crashed"."""
    exited, wait_status = os.waitpid(pid, os.WNOHANG)
    if not exited:
        return "running"
    return "crashed" if os.waitstatus_to_exitcode(wait_status) == CRASHED else "stopped"


def _prepare_log_dirs(directory, log_dirs):
    """Put a broker's logs where the tests look for Kafka's."""
    for path in log_dirs:
        identity = Path(path, "meta.properties")
        if identity.exists() and "crc32c" not in identity.read_text():  # the harness formatted it for Kafka
            identity.unlink()
        link = Path(directory, folder_of(path))
        if len(log_dirs) > 1 and not link.is_symlink():
            link.parent.mkdir(exist_ok=True)
            link.symlink_to(path)


def _run(spec):
    _prepare_log_dirs(spec["directory"], spec["log_dirs"])
    listeners = tuple(Listener(**listener, advertised_host=_ADVERTISED_HOST) for listener in spec["listeners"])
    config = NodeConfig(
        cluster_id=spec["cluster"],
        node_id=spec["id"],
        name=f"n{spec['id']}",
        is_broker=spec["is_broker"],
        is_controller=spec["is_controller"],
        host=HOST,
        rpc_port=spec["rpc_port"],
        voters=tuple(Voter(int(number), _ADVERTISED_HOST, port) for number, port in spec["voters"].items()),
        kafka_port=listeners[0].port if spec["is_broker"] else 0,
        rack=spec["rack"],
        properties=spec["configs"],
        listeners=listeners,
    )
    node = partial(ProbedNode, probe_port=spec["probe_port"], principal_ports=spec["principal_ports"])
    return run_node(LaunchSpec(config, spec["directory"]), node, partial(print, file=sys.stderr))


if __name__ == "__main__":
    gc.freeze()  # the children then share these pages
    for line in sys.stdin:
        name, arguments = json.loads(line)
        print(json.dumps({"check": check, "start": start, "status": status}[name](**arguments)), flush=True)
