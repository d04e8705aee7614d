"""The built-in client gives up after the same TLS failures as Kafka's Java client, and retries the same others."""

from __future__ import annotations

import asyncio
import socket
import socketserver
import ssl
import struct
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from java_tools import JavaTools

from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.errors import ClientError
from fencepost.client.security import Security
from fencepost.lab.security.certificates import AUTHORITY_FILE, BROKER_FILE, EXPIRED_FILE, make_authority, make_keystore

pytestmark = pytest.mark.live

HOST = "127.0.0.1"
FATAL, RETRIED = "SslAuthenticationException", "TimeoutException"
NOT_TLS = b"HTTP/1.1 400 Bad Request\r\n\r\n"
FORGED_RECORD = b"\x17\x03\x03\x00\x20" + bytes(32)

Peer = Callable[[socket.socket, Path], None]


def responds(data: bytes) -> Peer:
    def serve(connection: socket.socket, _: Path) -> None:
        connection.recv(65536)
        connection.sendall(data)
        if data:
            connection.recv(65536)  # let the client close first

    return serve


def resets(connection: socket.socket, _: Path) -> None:
    connection.recv(65536)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


def shakes_hands(
    version: ssl.TLSVersion, keystore: str = BROKER_FILE, *, needs_certificate: bool = False, then: bytes = b""
) -> Peer:
    def serve(connection: socket.socket, folder: Path) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.maximum_version = version
        context.load_cert_chain(folder / keystore)
        context.load_verify_locations(folder / AUTHORITY_FILE)
        context.verify_mode = ssl.CERT_REQUIRED if needs_certificate else ssl.CERT_NONE
        with suppress(ssl.SSLError), context.wrap_socket(connection.dup(), server_side=True) as secured:
            secured.recv(65536)
            connection.sendall(then)
        connection.shutdown(socket.SHUT_WR)
        while connection.recv(65536):  # closing with unread data would reset the connection
            pass

    return serve


V12, V13 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
PEERS = {
    "not TLS": (responds(NOT_TLS), FATAL),
    "handshake_failure alert": (responds(b"\x15\x03\x03\x00\x02\x02\x28"), FATAL),
    "protocol_version alert": (responds(b"\x15\x03\x03\x00\x02\x02\x46"), FATAL),
    "ServerHelloDone before ServerHello": (responds(b"\x16\x03\x03\x00\x04\x0e\x00\x00\x00"), FATAL),
    "expired certificate": (shakes_hands(V13, EXPIRED_FILE), FATAL),
    "client certificate required, 1.2": (shakes_hands(V12, needs_certificate=True), FATAL),
    "client certificate required, 1.3": (shakes_hands(V13, needs_certificate=True), FATAL),
    "bad first record, 1.3": (shakes_hands(V13, then=FORGED_RECORD), FATAL),
    "bad first record, 1.2": (shakes_hands(V12, then=FORGED_RECORD), RETRIED),
    # Kafka's source means to retry this one, but JDK 17 reports it as a protocol error.
    "close_notify in the handshake": (responds(b"\x15\x03\x03\x00\x02\x01\x00"), FATAL),
    "closed in the handshake": (responds(b""), RETRIED),
    "reset in the handshake": (resets, RETRIED),
    "closed after the handshake": (shakes_hands(V13), RETRIED),
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("certificates")
    make_authority(folder, [])
    make_keystore(folder / BROKER_FILE, [HOST])
    make_keystore(folder / EXPIRED_FILE, [HOST], days=-1)
    return folder


@contextmanager
def listening(peer: Peer, folder: Path) -> Iterator[int]:
    def handle(connection: socket.socket, *_: object) -> None:
        with suppress(OSError):  # the client may close first
            peer(connection, folder)

    with socketserver.ThreadingTCPServer((HOST, 0), handle) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


@pytest.mark.thorough
@pytest.mark.parametrize("name", PEERS)
def test_built_in_client_fails_or_retries(name: str, folder: Path) -> None:
    peer, expected = PEERS[name]

    async def error_from(port: int) -> str:
        security = Security(tls=ssl.create_default_context(cafile=folder / AUTHORITY_FILE))
        consumer = Consumer(ConsumerConfig(), [(HOST, port)], security)
        try:
            with pytest.raises(ClientError) as raised:
                await consumer.partitions_for("orders", 30_000 if expected == FATAL else 500)
        finally:
            await consumer.close(0)
        return raised.value.name

    with listening(peer, folder) as port:
        assert asyncio.run(error_from(port)) == expected


@pytest.mark.thorough
@pytest.mark.soak_except("not TLS")
@pytest.mark.java
@pytest.mark.parametrize("name", PEERS)
def test_java_client_fails_or_retries(name: str, folder: Path) -> None:
    peer, expected = PEERS[name]
    timeout_ms = 10_000 if expected == FATAL else 3_000
    file = folder / "java.properties"
    file.write_text(
        f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={folder / AUTHORITY_FILE}\n"
        f"request.timeout.ms={timeout_ms}\ndefault.api.timeout.ms={timeout_ms}\n"
    )
    with listening(peer, folder) as port:
        words = ("--bootstrap-server", f"{HOST}:{port}", "--command-config", str(file), "describe")
        assert expected in JavaTools("4.2.0").run("features", *words, exit_code=1)
