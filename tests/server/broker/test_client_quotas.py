"""Client quotas: their storage in the metadata, lookup by user and client ID, and enforcement."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest
from lone_broker import LoneBroker, batch, on_broker, run_ready

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.server.broker.requests.quotas import FETCH, PRODUCE, ClientQuotas, QuotaSensor
from fencepost.server.metadata import MetadataImage, QuotaEntity, quota_entity, read_snapshot, write_snapshot
from fencepost.server.rate import Rate

DESCRIBE, ALTER = 48, 49
ANONYMOUS_PRINCIPAL = "User:ANONYMOUS"
ANONYMOUS, DEFAULT = ("user", "ANONYMOUS"), ("user", None)


def error_of(part: Any) -> str:
    return ErrorCode(part.error_code.value).name


def entry(*entity: tuple[str, str | None], **limits: float | None) -> dict[str, Any]:
    """Return an AlterClientQuotas entry. A limit of None removes that quota."""
    ops = [{"key": key, "value": value or 0.0, "remove": value is None} for key, value in limits.items()]
    return {"entity": [{"entity_type": type_, "entity_name": name} for type_, name in entity], "ops": ops}


async def alter(
    broker: LoneBroker, *entries: dict[str, Any], version: int = 1, validate_only: bool = False
) -> list[str]:
    response = await broker.client().request(ALTER, version, {"entries": entries, "validate_only": validate_only})
    return [error_of(result) for result in response.entries]


async def described(broker: LoneBroker, *parts: tuple[str, int, str | None], strict: bool = False) -> Any:
    components = [{"entity_type": type_, "match_type": kind, "match": name} for type_, kind, name in parts]
    response = await broker.client().request(DESCRIBE, 1, {"components": components, "strict": strict})
    if error_of(response) != "NONE":
        return error_of(response)
    return {
        tuple((part.entity_type, part.entity_name) for part in found.entity): {v.key: v.value for v in found.values}
        for found in response.entries
    }


# --- altering and describing ---------------------------------------------------------------------


@pytest.mark.parametrize("version", [0, 1])
def test_quotas_are_set_changed_and_removed(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        app = ("client-id", "app")
        requested = entry(app, producer_byte_rate=1000.0, consumer_byte_rate=2000.0)
        assert await alter(broker, requested, version=version, validate_only=True) == ["NONE"]
        assert broker.image.client_quotas == {}
        assert await alter(broker, requested, version=version) == ["NONE"]
        assert await described(broker) == {(app,): {"producer_byte_rate": 1000.0, "consumer_byte_rate": 2000.0}}
        changed = entry(app, producer_byte_rate=None, consumer_byte_rate=3000.0)
        assert (
            await alter(broker, changed, entry(DEFAULT, app, producer_byte_rate=5.0), version=version) == ["NONE"] * 2
        )
        image = read_snapshot(write_snapshot(broker.image), broker.image.offset, broker.image.epoch)
        assert image.client_quotas == broker.image.client_quotas
        assert image.client_quotas == {
            (app,): {"consumer_byte_rate": 3000.0},
            (app, DEFAULT): {"producer_byte_rate": 5.0},
        }
        assert await alter(broker, entry(app, consumer_byte_rate=None, request_percentage=None)) == ["NONE"]
        assert await described(broker) == {(app, DEFAULT): {"producer_byte_rate": 5.0}}

    on_broker(run)


@pytest.mark.parametrize(
    ("entity", "limits"),
    [
        ((), {"producer_byte_rate": 1.0}),
        ((("planet", "earth"),), {"producer_byte_rate": 1.0}),
        ((("ip", "127.0.0.1"),), {"connection_creation_rate": 1.0}),
        ((("user", "a"), ("user", "b")), {"producer_byte_rate": 1.0}),
        ((("user", ""),), {"producer_byte_rate": 1.0}),
        ((ANONYMOUS,), {"producer_byte_rate": 0.0}),
        ((ANONYMOUS,), {"producer_byte_rate": -5.0}),
        ((ANONYMOUS,), {"producer_byte_rate": 0.5}),
        ((ANONYMOUS,), {"request_percentage": 0.0}),
        ((ANONYMOUS,), {"no_such_rate": 1.0}),
    ],
)
def test_invalid_or_unsupported_quota_is_rejected(entity: Any, limits: dict[str, float]) -> None:
    async def run(broker: LoneBroker) -> None:
        good = entry(("client-id", "good"), producer_byte_rate=1.0)
        assert await alter(broker, entry(*entity, **limits), good) == ["INVALID_REQUEST", "NONE"]
        assert list(broker.image.client_quotas) == [(("client-id", "good"),)]

    on_broker(run)


def test_quotas_without_effect_are_stored_beside_a_byte_rate() -> None:
    async def run(broker: LoneBroker) -> None:
        limits = {"producer_byte_rate": 1024.0, "request_percentage": 12.5, "controller_mutation_rate": 0.5}
        assert await alter(broker, entry(ANONYMOUS, **limits)) == ["NONE"]
        assert await described(broker) == {(ANONYMOUS,): limits}

    on_broker(run)


def test_duplicate_entity_applies_first_entry_and_gets_invalid_request() -> None:
    async def run(broker: LoneBroker) -> None:
        first, second = (entry(("client-id", "app"), producer_byte_rate=rate) for rate in (1.0, 2.0))
        assert await alter(broker, first, second) == ["INVALID_REQUEST"]
        # Returns once both changes are applied.
        await alter(broker, entry(("client-id", "other"), producer_byte_rate=3.0))
        assert broker.image.client_quotas[("client-id", "app"),] == {"producer_byte_rate": 1.0}

    on_broker(run)


def test_describe_filters_by_name_default_and_strictness() -> None:
    async def run(broker: LoneBroker) -> None:
        app, default_client = ("client-id", "app"), ("client-id", None)
        entities = [(app,), (default_client,), (ANONYMOUS,), (app, ANONYMOUS)]
        await alter(broker, *(entry(*entity, producer_byte_rate=9.0) for entity in entities))

        async def found(*parts: tuple[str, int, str | None], strict: bool = False) -> list[QuotaEntity]:
            return list(await described(broker, *parts, strict=strict))

        assert await found(("client-id", 0, "app")) == [(app,), (app, ANONYMOUS)]
        assert await found(("client-id", 0, "app"), strict=True) == [(app,)]
        assert await found(("client-id", 1, None)) == [(default_client,)]
        assert await found(("client-id", 2, None)) == [(app,), (default_client,), (app, ANONYMOUS)]
        assert await found(("user", 2, None), ("client-id", 2, None)) == [(app, ANONYMOUS)]
        assert await found(("user", 0, "unknown")) == []
        assert await described(broker, ("planet", 2, None)) == "UNSUPPORTED_VERSION"
        assert await described(broker, ("user", 7, None)) == "INVALID_REQUEST"
        assert await described(broker, ("user", 2, None), ("user", 2, None)) == "INVALID_REQUEST"
        assert await described(broker, ("user", 0, None)) == "INVALID_REQUEST"

    on_broker(run)


# --- lookup --------------------------------------------------------------------------------------


def quotas_of(**limits: float) -> ClientQuotas:
    """Build quotas from short names: u is a user, and c a client ID. Upper case means the default entity."""
    words = {"u": ANONYMOUS, "U": DEFAULT, "c": ("client-id", "app"), "C": ("client-id", None)}
    image = MetadataImage(
        1,
        1,
        "c",
        client_quotas={quota_entity(words[w] for w in name): {PRODUCE: limit} for name, limit in limits.items()},
    )
    quotas = ClientQuotas(Configs({}))
    quotas.image_changed(image)
    return quotas


def test_most_specific_quota_applies() -> None:
    order = ["uc", "uC", "u", "Uc", "UC", "U", "c", "C"]
    for first in range(len(order)):
        quotas = quotas_of(**{name: float(number + 1) for number, name in enumerate(order) if number >= first})
        sensor = quotas.sensor(PRODUCE, ANONYMOUS_PRINCIPAL, "app")
        assert sensor is not None and sensor.limit == first + 1
    assert quotas_of(c=1.0).sensor(PRODUCE, ANONYMOUS_PRINCIPAL, "other") is None
    assert quotas_of(c=1.0).sensor(FETCH, ANONYMOUS_PRINCIPAL, "app") is None


def test_user_quota_is_shared_but_client_id_quota_is_not() -> None:
    def is_shared(**limits: float) -> bool:
        quotas = quotas_of(**limits)
        one, other = (
            quotas.sensor(PRODUCE, ANONYMOUS_PRINCIPAL, "one"),
            quotas.sensor(PRODUCE, ANONYMOUS_PRINCIPAL, "other"),
        )
        assert one is not None and other is not None
        one.charge(10_000, 0)
        return other.charge(0, 0) > 0

    assert is_shared(u=100.0) and is_shared(U=100.0)
    assert not is_shared(C=100.0) and not is_shared(uC=100.0)


def test_default_user_quota_is_measured_per_user() -> None:
    named = quotas_of(u=100.0)
    assert (
        named.sensor(PRODUCE, ANONYMOUS_PRINCIPAL, "app") is not None
        and named.sensor(PRODUCE, "User:ann", "app") is None
    )
    quotas = quotas_of(U=100.0)
    of_ann, of_bob = quotas.sensor(PRODUCE, "User:ann", "app"), quotas.sensor(PRODUCE, "User:bob", "app")
    assert of_ann is not None and of_bob is not None
    of_ann.charge(10_000, 0)
    assert of_ann.charge(0, 0) > 0 and of_bob.charge(0, 0) == 0


def test_changing_a_quota_keeps_the_measured_rate() -> None:
    quotas = quotas_of(C=100.0)
    sensor = quotas.sensor(PRODUCE, ANONYMOUS_PRINCIPAL, "app")
    assert sensor is not None
    sensor.charge(10_000, 0)
    image = MetadataImage(2, 1, "c", client_quotas={(("client-id", None),): {PRODUCE: 200.0}})
    quotas.image_changed(image)
    sensor = quotas.sensor(PRODUCE, ANONYMOUS_PRINCIPAL, "app")
    assert sensor is not None and sensor.limit == 200 and sensor.charge(0, 0) > 0
    quotas.image_changed(MetadataImage(3, 1, "c"))
    assert not quotas.is_enforced


# --- measurement ---------------------------------------------------------------------------------


def test_throttle_time_brings_the_rate_down_to_the_quota() -> None:
    sensor = QuotaSensor(Rate(11, 1000), 100.0, 10_000)
    assert sensor.charge(1000, 0) == 0, "a burst may use the quota of all windows but one"
    assert sensor.charge(500, 0) == 5000, "150 B/s over 10 s falls to 100 B/s after 5 s more"
    assert sensor.burst_bytes == 1000


# --- enforcement ---------------------------------------------------------------------------------


def produce(values: bytes, acks: int = 1) -> dict[str, Any]:
    data = [{"name": "orders", "partition_data": [{"index": 0, "records": batch(values)}]}]
    return {"acks": acks, "timeout": timedelta(seconds=1), "topic_data": data}


def fetch(offset: int, version_fields: dict[str, Any] | None = None) -> dict[str, Any]:
    part = {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 20}
    topics = [{"topic": "orders", "partitions": [part]}]
    return {"max_wait": timedelta(0), "min_bytes": 0, "max_bytes": 1 << 20, "topics": topics, **(version_fields or {})}


@pytest.mark.thorough
@pytest.mark.parametrize("version", [7, 9])
def test_producer_over_quota_gets_throttle_time_and_is_muted(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        await alter(broker, entry(("client-id", "test"), producer_byte_rate=1000.0))
        client = broker.client()
        first = await client.request(0, version, produce(bytes(9_000)))
        assert first.throttle_time == timedelta(0)
        second = await client.request(0, version, produce(bytes(9_000)))
        wait_s = second.throttle_time.total_seconds()
        assert 8 < wait_s < 9, "18 kB at 1 kB a second, of which 10 s are allowed at once"
        assert client.transport.reading_paused
        began_s = broker.loop.time()
        await client.request(0, version, produce(b"x"))
        assert wait_s - 0.05 <= broker.loop.time() - began_s <= wait_s + 0.05
        assert broker.partition("orders").log.log_end_offset == 3, "throttled requests are still appended"

    on_broker(run)


def test_acks_0_producer_over_quota_is_muted() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        await alter(broker, entry(("user", None), producer_byte_rate=1000.0))
        client = broker.client()
        for _ in range(3):
            client.send(0, 7, produce(bytes(9_000), acks=0))
            await run_ready()
        assert broker.partition("orders").log.log_end_offset == 2, "the third request waits on the muted connection"

    on_broker(run)


@pytest.mark.thorough
@pytest.mark.parametrize("version", [4, 7, 12])
def test_consumer_over_quota_gets_empty_throttled_responses(version: int) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        for _ in range(2):
            await broker.client().request(0, 7, produce(bytes(9_000)))
        await alter(broker, entry(("client-id", "test"), consumer_byte_rate=1000.0))
        client = broker.client()
        response = await client.request(1, version, fetch(0))
        assert len(response.responses[0].partitions[0].records) == 10_000, "the read is capped by the quota"
        throttled = await client.request(1, version, fetch(1))
        assert throttled.responses == () and throttled.throttle_time > timedelta(seconds=7)
        began_s = broker.loop.time()
        response = await client.request(1, version, fetch(1))
        assert broker.loop.time() - began_s > 7
        for _ in range(3):  # each expired window frees some quota
            if not response.responses:
                response = await client.request(1, version, fetch(1))
        assert len(response.responses[0].partitions[0].records) > 9_000

    on_broker(run)


@pytest.mark.thorough
def test_batch_larger_than_the_quota_of_all_windows_is_never_fetched() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        for _ in range(2):
            await broker.client().request(0, 7, produce(bytes(9_000)))
        await alter(broker, entry(("client-id", "test"), consumer_byte_rate=100.0))
        client, offset = broker.client(), 0
        for _ in range(4):
            response = await client.request(1, 7, fetch(offset), timeout_ms=200_000)
            offset += bool(response.responses)
        assert offset == 0

    on_broker(run)


def test_quota_with_a_single_window_throttles_for_the_time_that_the_bytes_take() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        await alter(broker, entry(("client-id", "test"), producer_byte_rate=1000.0, consumer_byte_rate=1000.0))
        produced = await broker.client().request(0, 7, produce(bytes(2_000)))
        assert error_of(produced.responses[0].partition_responses[0]) == "NONE"
        assert timedelta(seconds=2) < produced.throttle_time < timedelta(seconds=2.2)
        fetched = await broker.client().request(1, 7, fetch(0))
        assert fetched.throttle_time > timedelta(0) and not fetched.responses, "the batch exceeds a whole window"

    on_broker(run, {"quota.window.num": "1"})


def test_no_sensors_are_created_without_quotas() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        await broker.client().request(0, 7, produce(bytes(9_000)))
        assert not broker.context.quotas.is_enforced
        assert broker.context.quotas._sensors == {}

    on_broker(run)


def test_each_entity_gets_the_error_of_an_unavailable_controller() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.controller_error = KafkaError(ErrorCode.REQUEST_TIMED_OUT)
        entries = entry(ANONYMOUS, producer_byte_rate=1.0), entry(DEFAULT, producer_byte_rate=2.0)
        assert await alter(broker, *entries) == ["REQUEST_TIMED_OUT"] * 2

    on_broker(run)
