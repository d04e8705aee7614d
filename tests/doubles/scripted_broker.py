"""A broker on a real socket that sends scripted responses, for tests of the admin tools."""

from __future__ import annotations

import socketserver
import struct
import threading

from fencepost.protocol.wire import INT32, ApiKey, decode_request, encode_response, is_flexible, version_range

SILENCE = object()
"""A response that is never sent."""

DISCONNECT = object()
"""A response that closes the connection instead."""

_HEADER = struct.Struct(">hhih")


class ScriptedBroker(socketserver.ThreadingTCPServer):
    """`script` has the responses for each API in order, and the last one repeats. Use it in a `with` statement.

    By default, it is the cluster's only broker, has no topics and coordinates all groups.
    """

    daemon_threads = True

    def __init__(self, node_id=1):
        super().__init__(("127.0.0.1", 0), _Connection)
        self.node = {"node_id": node_id, "host": "127.0.0.1", "port": self.server_address[1]}
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.script = {ApiKey.METADATA: [self.metadata()], ApiKey.FIND_COORDINATOR: [self.node]}
        self.max_versions = {ApiKey.FIND_COORDINATOR: 3, ApiKey.OFFSET_FETCH: 7}
        """The APIs that it serves only up to an older version. These take one group, which keeps scripts short."""
        self.received = []
        """The API, the client ID and the body of each request."""

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def metadata(self, *others, controller_id=-1, **leaders):
        """Return a Metadata response with this broker and `others`. Each keyword is a topic with its leaders."""
        topics = [
            {"name": name, "partitions": [{"partition_index": n, "leader_id": each} for n, each in enumerate(ids)]}
            for name, ids in leaders.items()
        ]
        return {"brokers": [each.node for each in (self, *others)], "controller_id": controller_id, "topics": topics}

    def requests(self, api):
        return [body for key, _, body in self.received if key == api]

    def next_response(self, api):
        if api == ApiKey.API_VERSIONS:
            versions = {key: self.max_versions.get(key, version_range(key)[1]) for key in self.script}
            return {"api_keys": [{"api_key": key, "max_version": version} for key, version in versions.items()]}
        responses = self.script[api]
        return responses.pop(0) if len(responses) > 1 else responses[0]


class _Connection(socketserver.StreamRequestHandler):
    def handle(self):
        while size := self.rfile.read(INT32.size):
            frame = self.rfile.read(*INT32.unpack(size))
            api, version, correlation_id, length = _HEADER.unpack_from(frame)
            end, tags = _HEADER.size + length, b"\0" * is_flexible(api, version)
            body = decode_request(api, version, frame[end + len(tags) :])
            self.server.received.append((api, frame[_HEADER.size : end].decode(), body))
            response = self.server.next_response(api)
            if response is DISCONNECT:
                return
            if response is not SILENCE:
                encoded = INT32.pack(correlation_id) + tags + encode_response(api, version, response)
                self.wfile.write(INT32.pack(len(encoded)) + encoded)
