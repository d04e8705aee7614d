"""An address that refuses connections: a port that the tests bind but never listen on."""

from __future__ import annotations

import socket

_HELD = socket.socket()
_HELD.bind(("127.0.0.1", 0))

DEAD_ADDRESS = f"127.0.0.1:{_HELD.getsockname()[1]}"
