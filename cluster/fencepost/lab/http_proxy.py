"""Keeps requests to this machine away from `http_proxy`. A proxy would connect to its own machine instead."""

from __future__ import annotations

import ipaddress
import socket
import ssl
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit
from urllib.request import HTTPSHandler, ProxyHandler, Request, build_opener

_LOOPBACK_HOSTS = ("localhost", "127.0.0.1", "::1")
_PROXY_VARIABLES = ("http_proxy", "https_proxy", "all_proxy")


def is_local(url: str) -> bool:
    """Whether a URL names this machine."""
    host = (urlsplit(url).hostname or "").rstrip(".")
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host in ("localhost", socket.gethostname().lower()) or host.endswith(".localhost")
    return address.is_loopback or address.is_unspecified


class _RemoteOnlyProxyHandler(ProxyHandler):
    def proxy_open(self, req: Request, proxy: str, type: str) -> Any:  # noqa: A002 - as in the base class
        return None if is_local(req.full_url) else super().proxy_open(req, proxy, type)


def open_url(request: Request, timeout_s: float, context: ssl.SSLContext | None = None) -> Any:
    """Like `urlopen`, but use the environment's proxy only for other machines."""
    handlers = [] if context is None else [HTTPSHandler(context=context)]
    return build_opener(_RemoteOnlyProxyHandler(), *handlers).open(request, timeout=timeout_s)


def loopback_exemptions(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables with which another program or library bypasses the proxy for loopback addresses."""
    has_proxy = any(value and name.lower() in _PROXY_VARIABLES for name, value in environment.items())
    exempt = environment.get("no_proxy") or environment.get("NO_PROXY") or ""
    if not has_proxy or exempt == "*":
        return {}
    hosts = dict.fromkeys([*filter(None, exempt.split(",")), *_LOOPBACK_HOSTS])
    return dict.fromkeys(("no_proxy", "NO_PROXY"), ",".join(hosts))
