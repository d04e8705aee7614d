"""Fixtures for the entry points of a Kafka image."""

import socket

import pytest
from tests.cli.servers.kafka_image.node_project import Project

from fencepost.cli.servers.kafka_image import storage


@pytest.fixture
def container(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    monkeypatch.setattr(socket, "gethostname", lambda: "localhost")
    monkeypatch.setattr(storage, "LOG_DIRS", ())


@pytest.fixture
def project(tmp_path):
    project = Project(tmp_path)
    yield project
    for node in project.processes:
        project.kill(node)
        print(project.log(node))
