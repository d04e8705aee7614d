"""A broker that emulates an older Kafka release advertises and serves only that release's versions."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest
from kafka.protocol.broker_version_data import BROKER_API_VERSIONS
from lone_broker import LoneBroker, on_broker, run_ready

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.kafka_releases import RELEASES, newest_version
from fencepost.server.broker.registry import APIS, served_apis

API_VERSIONS, METADATA, FETCH = 18, 3, 1


def observed(release: str) -> dict[int, tuple[int, int]]:
    """Return the API versions of a real broker of this release, as recorded by kafka-python."""
    found: dict[int, tuple[int, int]] = BROKER_API_VERSIONS[tuple(int(part) for part in release.split("."))]
    return found


@pytest.mark.parametrize("release", [release for release in RELEASES if release != "4.4"])  # not recorded there
def test_served_versions_match_the_emulated_release(release: str) -> None:
    real = observed(release)
    served = served_apis(release)
    for api in APIS:
        oldest, newest = real.get(api.key, (0, -1))
        if newest < 0:
            assert api.key not in served, f"{api.name} did not exist in this release"
        else:
            assert served[api.key].newest == newest, api.name
            assert served[api.key].oldest == oldest or release >= "4.0", api.name


def test_newest_version_never_decreases_across_releases() -> None:
    for api in APIS:
        versions = [newest_version(api.key, release) for release in RELEASES]
        known = [version for version in versions if version is not None]
        assert known == sorted(known) and versions[len(versions) - len(known) :] == known, api.name


@pytest.mark.parametrize(("release", "version"), [("0.11", 0), ("2.0", 2), ("2.8", 3), ("4.0", 4)])
def test_api_versions_lists_the_emulated_release(release: str, version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        names = {} if version < 3 else {"client_software_name": "a", "client_software_version": "1"}
        response = await broker.client().request(API_VERSIONS, version, names)
        reported = {row.api_key: row.max_version for row in response.api_keys}
        assert reported == {key: api.newest for key, api in served_apis(release).items()}
        assert bool(getattr(response, "finalized_features", ())) is (release == "4.0")

    on_broker(run, {"fencepost.as.version": release})


def test_newer_api_versions_request_gets_unsupported_version() -> None:
    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        client.send(API_VERSIONS, 3, {"client_software_name": "a", "client_software_version": "1"})
        await run_ready()
        raw = bytes(client.transport.written)
        assert int.from_bytes(raw[8:10], "big") == ErrorCode.UNSUPPORTED_VERSION

    on_broker(run, {"fencepost.as.version": "2.0"})


def test_unadvertised_version_closes_the_connection() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        request_fields: dict[str, Any] = {"topics": None, "allow_auto_topic_creation": False}
        assert (await broker.client().request(METADATA, 6, request_fields)).topics
        client = broker.client()
        client.send(METADATA, 7, request_fields)
        assert client.transport.is_closed
        client = broker.client()
        fetch = {"max_wait": timedelta(0), "min_bytes": 0, "max_bytes": 1, "topics": []}
        client.send(FETCH, 9, fetch)
        assert client.transport.is_closed

    on_broker(run, {"fencepost.as.version": "2.0"})


def test_unknown_release_error_lists_known_releases() -> None:
    with pytest.raises(KafkaError, match=r"0\.11, 1\.0"):
        on_broker(_nothing, {"fencepost.as.version": "2"})


async def _nothing(_: LoneBroker) -> None:
    """A stub that is never called."""


@pytest.mark.parametrize(
    ("release", "after_max_ms", "own_names"),
    [
        ("2.8", 2**63 - 1, {"message.format.version"}),
        ("4.2", 3_600_000, set()),
        ("4.4", 3_600_000, {"share.delivery.count.limit"}),
    ],
)
def test_described_configs_are_those_of_the_release(release: str, after_max_ms: int, own_names: set[str]) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        resources = [
            {"resource_type": kind, "resource_name": name, "configuration_keys": None}
            for kind, name in ((2, "orders"), (4, "1"), (32, "workers"))
        ]
        response = await broker.client().request(32, 2, {"resources": resources, "include_synonyms": False})
        values = {entry.name: entry.value for result in response.results for entry in result.configs}
        assert values["message.timestamp.after.max.ms"] == str(after_max_ms)
        assert values["log.message.timestamp.after.max.ms"] == str(after_max_ms)
        assert values.keys() & {"message.format.version", "share.delivery.count.limit"} == own_names

    on_broker(run, {"fencepost.as.version": release})
