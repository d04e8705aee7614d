"""A cluster shared by the tests of a module, which is healed after each test.

A module whose subject is a failover sets `PROFILE = "fast"`. With those timeouts, a busy machine can cause one too.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from java_tools import SharedJvm, tools_in_one_jvm
from three_brokers import ThreeBrokers


@pytest.fixture(scope="module")
def shared_cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ThreeBrokers]:
    configs, profile = getattr(request.module, "BROKER_CONFIGS", {}), getattr(request.module, "PROFILE", "steady")
    cluster = ThreeBrokers(tmp_path_factory.mktemp("clients") / "data", configs, profile=profile)
    yield cluster
    cluster.close()


@pytest.fixture
def cluster(shared_cluster: ThreeBrokers) -> Iterator[ThreeBrokers]:
    yield shared_cluster
    shared_cluster.heal()


@pytest.fixture(scope="module")
def shared_jvm() -> Iterator[SharedJvm]:
    with tools_in_one_jvm("4.2.0") as run:
        yield SharedJvm(run)
