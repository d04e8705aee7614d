"""Runs the nodes of a Compose project as processes on loopback."""

from __future__ import annotations

import os
import subprocess

from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient
from tests.cli.command_line import COMMAND, ROOT
from tests.doubles.waiting import eventually

from fencepost.lab.spec import numbered_cluster
from reserved_ports import reserved_addresses


class Project:
    """Up to four nodes, numbered from 0."""

    def __init__(self, folder):
        self.folder = folder
        self.addresses = list(reserved_addresses(numbered_cluster(4, 1, combined=True)).values())
        self.processes = {}
        self.own_variables = {}

    def kafka(self, node):
        return f"127.0.0.1:{self.addresses[node].kafka_port}"

    def rpc(self, node):
        return f"127.0.0.1:{self.addresses[node].rpc_port}"

    def start(self, node, roles="", protocol="PLAINTEXT", **variables):
        listeners = [] if roles == "controller" else [f"{protocol}://{self.kafka(node)}"]
        listeners += [f"CONTROLLER://{self.rpc(node)}"] if "controller" in roles else []
        variables = {"NODE_ID": node, "PROCESS_ROLES": roles, "LISTENERS": ",".join(listeners), **variables}
        variables["LOG_DIRS"] = self.folder / f"data{node}"
        environment = {
            name: value for name, value in os.environ.items() if not name.startswith(("KAFKA_", "FENCEPOST_"))
        }
        environment |= {f"KAFKA_{name}": str(value) for name, value in variables.items()}
        environment |= {
            **self.own_variables,
            "PYTHONPATH": str(ROOT / "cluster"),
            "FENCEPOST_HOME": str(self.folder / f"home{node}"),
            "FENCEPOST_READY_FILE": str(self.folder / f"ready{node}"),
            "FENCEPOST_RPC_PORT": str(self.addresses[node].rpc_port),
        }
        with (self.folder / f"log{node}").open("w") as log:
            self.processes[node] = subprocess.Popen([*COMMAND, "container"], env=environment, stdout=log, stderr=log)

    def kill(self, node):
        self.processes[node].kill()
        self.processes[node].wait()

    def log(self, node):
        return (self.folder / f"log{node}").read_text()

    def client(self, *nodes):
        return {"bootstrap.servers": ",".join(map(self.kafka, nodes)), "log_level": 0, "reconnect.backoff.max.ms": 200}

    def wait_for_brokers(self, *nodes, login=None):
        admin = AdminClient(self.client(*nodes) | (login or {}))

        def brokers():
            try:
                return sorted(admin.list_topics(timeout=1).brokers)
            except KafkaException:  # none is listening yet
                return []

        eventually(lambda: brokers() == sorted(nodes))
        return admin

    def wait_for_rejection(self, node, login):
        errors = []
        producer = Producer(self.client(node) | login | {"error_cb": lambda error: errors.append(error.code())})
        eventually(lambda: producer.poll(0.1) and KafkaError._AUTHENTICATION in errors)
