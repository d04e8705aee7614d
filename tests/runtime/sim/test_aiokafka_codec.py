"""The compiled codec agrees with aiokafka's own on every message that it defines."""

from io import BytesIO
from random import Random

import pytest
from aiokafka.protocol import types
from aiokafka.protocol.fetch import FetchRequest_v4, FetchResponse_v4
from aiokafka.protocol.struct import Struct

from fencepost.runtime.sim import aiokafka_codec

BITS = {types.Int8: 7, types.Int16: 15, types.Int32: 31, types.Int64: 63}


def schemas(base=Struct):
    for message in base.__subclasses__():
        if aiokafka_codec._is_supported(message.SCHEMA):
            yield message.SCHEMA
        yield from schemas(message)


def example(field, rng):
    if isinstance(field, types.Schema):
        return tuple(example(part, rng) for part in field.fields)
    if isinstance(field, types.Array):
        return None if rng.random() < 0.1 else [example(field.array_of, rng) for _ in range(rng.randrange(3))]
    if field in BITS:
        return rng.randrange(-(2 ** BITS[field]), 2 ** BITS[field])
    return rng.choice(
        {types.Boolean: [True, False], types.Bytes: [None, b"", b"\0\xff"]}.get(field, [None, "", "größe"])
    )


def test_every_message_has_the_same_bytes_and_values(monkeypatch):
    rng, supported = Random(1), list(schemas())
    assert FetchResponse_v4.SCHEMA in supported and len(supported) > 100
    monkeypatch.delattr(aiokafka_codec, "_interpreted_encode")
    monkeypatch.delattr(aiokafka_codec, "_interpreted_decode")
    for schema in supported:
        kind = type("Message", (Struct,), {"SCHEMA": schema})
        for _ in range(20):
            message = kind(*example(schema, rng))
            assert aiokafka_codec.encode(message) == message.encode()
            data = BytesIO(b"head" + message.encode() + b"rest")
            data.read(4)
            assert aiokafka_codec.decode(kind, data) == message and data.read() == b"rest"


def test_a_truncated_response_raises_aiokafkas_error():
    whole = FetchResponse_v4(0, [("orders", [(0, 0, 5, 5, [(1, 2)], b"records")])]).encode()
    for size in range(len(whole)):
        with pytest.raises(ValueError, match=r"Buffer underrun|struct format"):
            aiokafka_codec.decode(FetchResponse_v4, BytesIO(whole[:size]))


@pytest.mark.parametrize("partition", [(0, 2**63, 1), (0, None, 1), (0, 1)])
def test_an_invalid_value_raises_aiokafkas_error(partition):
    with pytest.raises(ValueError, match=r"struct format|field count"):
        aiokafka_codec.encode(FetchRequest_v4(-1, 500, 1, 1000, 0, [("orders", [partition])]))


def test_a_flexible_version_is_left_to_aiokafka():
    kind = type("Message", (Struct,), {"SCHEMA": types.Schema(("name", types.CompactString()))})
    assert aiokafka_codec.encode(kind("a")) == b"\2a"
    assert aiokafka_codec.decode(kind, BytesIO(b"\2a")).name == "a"
