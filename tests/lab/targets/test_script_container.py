"""A script container on an engine that uses TLS."""

import socket
import ssl
import struct
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import MagicMock

import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.security.certificates import make_authority, make_keystore
from fencepost.lab.targets.docker.script_container import ScriptContainer


def frame(stream, content):
    return struct.pack(">BxxxL", stream, len(content)) + content


@pytest.mark.live
@pytest.mark.thorough
def test_frames_are_read_whether_they_share_a_tls_record_or_span_several(tmp_path):
    make_authority(tmp_path, [])
    make_keystore(tmp_path / "engine.pem", ["127.0.0.1"])
    server_context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server_context.load_cert_chain(tmp_path / "engine.pem")
    client_context = ssl.create_default_context(cafile=tmp_path / "ca.pem")
    near, far = socket.socketpair()
    engine = MagicMock()
    with ThreadPoolExecutor(1) as threads:
        accepting = threads.submit(server_context.wrap_socket, far, server_side=True)
        stream = client_context.wrap_socket(near, server_hostname="127.0.0.1")
    engine.containers.create().attach_socket.return_value = stream
    with accepting.result() as script, ScriptContainer(engine, MagicMock(), "", "") as container:
        script.sendall(frame(2, b"disk full") + frame(1, b"first\n"))
        assert container.request(b"1") == b"first\n"
        for byte in frame(1, b"second\n"):
            script.sendall(bytes([byte]))
        assert container.request(b"2") == b"second\n"
        script.shutdown(socket.SHUT_WR)
        with pytest.raises(LabError, match="disk full"):
            container.request(b"3")
