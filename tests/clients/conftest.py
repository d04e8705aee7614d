"""A cluster shared by the tests of a module, which is healed after each test."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from three_brokers import ThreeBrokers


@pytest.fixture(scope="module")
def shared_cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ThreeBrokers]:
    configs, profile = getattr(request.module, "BROKER_CONFIGS", {}), getattr(request.module, "PROFILE", "fast")
    cluster = ThreeBrokers(tmp_path_factory.mktemp("clients") / "data", configs, profile=profile)
    yield cluster
    cluster.close()


@pytest.fixture
def cluster(shared_cluster: ThreeBrokers) -> Iterator[ThreeBrokers]:
    yield shared_cluster
    shared_cluster.heal()
