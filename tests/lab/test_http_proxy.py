"""Requests to this machine bypass `http_proxy`, and others still use it."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.request import Request

import pytest

from fencepost.lab.http_proxy import is_local, loopback_exemptions, open_url
from fencepost.tools.schemas.registry_client import SchemaRegistry
from fencepost.tools.schemas.registry_server import serve_registry
from fencepost.tools.schemas.registry_store import SchemaStore


@pytest.fixture
def proxied(monkeypatch):
    """The URLs that reach a mock proxy, which forwards nothing."""
    urls = []

    class Proxy(BaseHTTPRequestHandler):
        def do_GET(self):
            urls.append(self.path)
            self.send_response(204)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Proxy) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{server.server_port}")
        monkeypatch.delenv("no_proxy", raising=False)
        monkeypatch.delenv("NO_PROXY", raising=False)
        yield urls
        server.shutdown()


@pytest.mark.thorough
@pytest.mark.live
def test_local_registry_is_reached_directly(proxied):
    with serve_registry(SchemaStore(), "127.0.0.1", 0) as url:
        assert SchemaRegistry(url).latest("orders-value") is None
    assert proxied == []


@pytest.mark.live
def test_other_host_is_left_to_the_proxy(proxied):
    open_url(Request("http://registry.invalid/subjects"), 30).close()
    assert proxied == ["http://registry.invalid/subjects"]


@pytest.mark.parametrize("host", ["localhost", "LOCALHOST.", "app.localhost", "127.0.0.2", "[::1]", "0.0.0.0"])
def test_local_hosts(host):
    assert is_local(f"http://{host}:8081/")
    assert not is_local(f"http://{host.strip('[].').replace(':', '')}.example.com/")


def test_exemptions_extend_the_users_own():
    assert loopback_exemptions({"no_proxy": "a"}) == loopback_exemptions({"http_proxy": "p", "no_proxy": "*"}) == {}
    assert (
        loopback_exemptions({"HTTP_PROXY": "p", "NO_PROXY": "a,localhost"})["no_proxy"] == "a,localhost,127.0.0.1,::1"
    )
