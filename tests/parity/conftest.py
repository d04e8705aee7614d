"""The two clusters that all conversations share. A test that runs Kafka is skipped without Java or its jars."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest
from conversation import Probe
from tests.doubles.apache_kafka import kafka_distribution
from two_clusters import Fencepost, Kafka, RunningCluster

from fencepost.lab.errors import LabError
from fencepost.lab.security.credentials import ACL_CONFIGS
from fencepost.lab.targets.kafka.distribution import KafkaDistribution


@pytest.fixture(scope="module")
def distribution() -> KafkaDistribution:
    try:
        return kafka_distribution(fetch=os.environ.get("FENCEPOST_JAVA_TESTS", "") not in ("", "0"))
    except LabError as error:
        pytest.skip(f"{error.cause} {error.remedy} FENCEPOST_JAVA_TESTS=1 lets Maven fetch it.")


def spent_first_id(cluster: Any) -> Any:
    """Use up producer ID 0, which also means 'none' in responses, and return the cluster."""
    probe = Probe(cluster, "")
    probe.settled("InitProducerId", transactional_id=None)
    probe.close_all()
    return cluster


@pytest.fixture(scope="module")
def kafka(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Any]:
    """Apache Kafka."""
    if addresses := os.environ.get("PARITY_KAFKA"):
        yield spent_first_id(RunningCluster("kafka", addresses))
        return
    cluster = Kafka(request.getfixturevalue("distribution"), tmp_path_factory.mktemp("kafka"), {})
    yield spent_first_id(cluster)
    cluster.close()


@pytest.fixture(scope="module")
def fencepost(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Any]:
    """Fencepost."""
    if addresses := os.environ.get("PARITY_FENCEPOST"):
        yield spent_first_id(RunningCluster("fencepost", addresses))
        return
    cluster = Fencepost(tmp_path_factory.mktemp("fencepost"), {})
    yield spent_first_id(cluster)
    cluster.close()


@pytest.fixture(scope="module")
def clusters_with_acls(distribution: KafkaDistribution, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Any]:
    """Apache Kafka and Fencepost, each with an authorizer."""
    with (
        closing(Kafka(distribution, tmp_path_factory.mktemp("kafka"), ACL_CONFIGS)) as kafka,
        closing(Fencepost(tmp_path_factory.mktemp("fencepost"), ACL_CONFIGS)) as fencepost,
    ):
        yield spent_first_id(kafka), spent_first_id(fencepost)
