"""A broker that behaves as Kafka 4 names the setting with which it would serve a removed request."""

import pytest
from lone_broker import encoded_request, on_broker, run_ready

from fencepost.base.trace.clients import ClientDisconnected
from fencepost.protocol.wire import ApiKey


@pytest.mark.parametrize(
    ("api_key", "version", "older_release"),
    [
        (ApiKey.PRODUCE, 2, "3.9"),
        (ApiKey.OFFSET_COMMIT, 1, "3.9"),
        (ApiKey.OFFSET_COMMIT, 0, ""),
        (ApiKey.DELETE_GROUPS, 3, ""),
    ],
)
def test_remedy_is_logged_once_per_client_if_an_older_release_serves_the_request(
    api_key, version, older_release, caplog
):
    async def run(broker):
        for client_id in (b"test", b"test", b"next"):
            client = broker.client()
            frame = client.frame(api_key, version, encoded_request(api_key, version, {}))
            client.send_bytes(frame.replace(b"test", client_id))
            await run_ready()
        assert [event.older_release for event in broker.runtime.tracer.of(ClientDisconnected)] == [older_release] * 3

    on_broker(run)
    for setting in ("FENCEPOST_KAFKA_VERSION=3.9", "--kafka-version 3.9"):
        assert caplog.text.count(setting) == (2 if older_release else 0)
