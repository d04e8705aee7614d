"""Multiple listeners: their configs, and the addresses that each one advertises."""

from __future__ import annotations

import dataclasses
import re
from unittest.mock import AsyncMock
from uuid import UUID

import pytest
from lone_broker import FakeTransport, LoneBroker, on_broker, registration, run_ready, three_replicas
from msgspec.structs import replace

from fencepost.base.ids import NodeId
from fencepost.base.security.listeners import Listener, listener_configs, parse_listeners
from fencepost.server.broker import KafkaListener
from fencepost.server.metadata import Endpoint, broker_record
from fencepost.server.metadata.records import read_broker
from fencepost.server.node.config import NodeConfig

METADATA, FIND_COORDINATOR, DESCRIBE_CLUSTER, PRODUCE = 3, 10, 60, 0
INSIDE = Listener("INSIDE", 29092)


def test_each_listener_advertises_its_own_addresses() -> None:
    async def run(broker: LoneBroker) -> None:
        inside = {n: replace(registration(n), listeners={"INSIDE": Endpoint(f"b{n}", 29092)}) for n in (1, 2, 3)}
        broker.set_image(replace(broker.image, offset=2, brokers=inside))
        broker.add_topic("__consumer_offsets", three_replicas(UUID(int=9), leader=2))
        for listener, expected in ((None, ("host-2", 9092)), (INSIDE, ("b2", 29092))):
            client = broker.client(listener)
            metadata = await client.request(METADATA, 12, {"topics": None})
            cluster = await client.request(DESCRIBE_CLUSTER, 1, {})
            found = await client.request(FIND_COORDINATOR, 3, {"key": "shop", "key_type": 0})
            assert [(each.host, each.port) for each in (metadata.brokers[1], cluster.brokers[1], found)] == [
                expected
            ] * 3

    on_broker(run)


def test_broker_record_stores_only_additional_listeners() -> None:
    plain = registration(1)
    assert not broker_record(plain).register_broker.listeners
    two = replace(plain, listeners={"INSIDE": Endpoint("b1", 29092)})
    assert read_broker(broker_record(two).register_broker) == two


def test_node_config_round_trips_listeners() -> None:
    config = NodeConfig("id", NodeId(1), "b1", True, False, "127.0.0.1", 1, (), kafka_port=9092)
    assert [(each.name, each.port) for each in config.kafka_listeners] == [("PLAINTEXT", 9092)]
    two = dataclasses.replace(config, listeners=(*config.kafka_listeners, INSIDE))
    assert NodeConfig.from_json(two.to_json()).kafka_listeners == two.kafka_listeners


def test_listeners_are_parsed_in_kafka_syntax() -> None:
    found = parse_listeners(
        "HOST://:9092,SSL://0.0.0.0:9093,AUTH://:9094,SIX://[::1]:9095",
        "HOST://localhost:19092,AUTH://[::1]:9094",
        otherwise="SASL_SSL",
    )
    assert found == (
        Listener("HOST", 9092, "SASL_SSL", "localhost", 19092),
        Listener("SSL", 9093, "SSL", host="0.0.0.0"),
        Listener("AUTH", 9094, "SASL_SSL", "::1", 9094),
        Listener("SIX", 9095, "SASL_SSL", host="::1"),
    )
    written = listener_configs(found, "b1")
    assert written["listeners"] == "HOST://b1:9092,SSL://0.0.0.0:9093,AUTH://b1:9094,SIX://[::1]:9095"
    assert written["advertised.listeners"] == "HOST://localhost:19092,SSL://b1:9093,AUTH://[::1]:9094,SIX://[::1]:9095"
    assert written["listener.security.protocol.map"] == "HOST:SASL_SSL,SSL:SSL,AUTH:SASL_SSL,SIX:SASL_SSL"


def test_advertised_address_defaults_to_the_bound_address() -> None:
    listeners = parse_listeners("A://localhost:1,B://0.0.0.0:2,C://:3,D://localhost:4", "D://shop:5")
    assert [each.advertised("b1") for each in listeners] == [("localhost", 1), ("b1", 2), ("b1", 3), ("shop", 5)]


@pytest.mark.parametrize(
    ("written", "message"),
    [
        (("9092",), "'9092' is not written as NAME://host:port"),
        (("A://:0",), "'A://:0' is not written as NAME://host:port"),
        (("A://:65536",), "'A://:65536' is not written as NAME://host:port"),
        (("A://:1,A://:2",), "A appears twice"),
        (("A://:1,B://:1",), "two listeners have the same port"),
        (("A://:1", "B://there:1"), "unknown listener B; the listeners are A"),
    ],
    ids=str,
)
def test_invalid_listener_config_gets_specific_error(written: tuple[str, ...], message: str) -> None:
    with pytest.raises(ValueError, match=re.escape(message)):
        parse_listeners(*written)


def test_listener_ports_are_offset_for_additional_brokers() -> None:
    assert Listener("HOST", 9092, advertised_host="a", advertised_port=80).with_port_offset(2) == Listener(
        "HOST", 9094, advertised_host="a", advertised_port=82
    )
    assert Listener("HOST", 9092).with_port_offset(1).advertised_port == 0


def test_client_beyond_the_connection_limit_is_disconnected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fencepost.server.broker.network.listener.CONNECTIONS_MAX", 1)

    async def run(broker: LoneBroker) -> None:
        broker.runtime.listen = listen = AsyncMock()
        listener = KafkaListener(broker.context)
        await listener.start("host-1", [INSIDE])
        accept = listen.call_args.args[0]
        first, second = FakeTransport(accept()), FakeTransport(accept())
        assert (first.is_closed, second.is_closed, len(listener.clients())) == (False, True, 1)
        first.close()
        await run_ready()
        assert not FakeTransport(accept()).is_closed

    on_broker(run)
