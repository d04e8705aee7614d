"""Derives each local broker's listeners from the options that a cluster was started with."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fencepost.base.security.listeners import Listener
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.node_layout import NodeAddress


@dataclass(frozen=True, slots=True)
class ListenerPlan:
    """`listeners` are the first broker's, if the user set any. Each further broker's ports are one higher."""

    spec: ClusterSpec
    host: str
    listeners: Sequence[Listener]

    @property
    def ports(self) -> list[int]:
        """The ports of all brokers' listeners, starting with the first broker's first."""
        return [
            listener.with_port_offset(number).port
            for number in range(len(self.spec.brokers))
            for listener in self.listeners
        ]

    @property
    def protocols(self) -> list[str]:
        """The security protocols in use."""
        return [listener.protocol for listener in self.listeners] or [self.spec.protocol]

    @property
    def certificate_hosts(self) -> list[str]:
        """Every name under which a client may reach a broker."""
        host = self.host
        reached = [
            name for listener in self.listeners for name in (listener.reached_at(host), listener.advertised(host)[0])
        ]
        return [host, *(broker.name for broker in self.spec.brokers), *reached]

    def by_broker(self, addresses: Mapping[str, NodeAddress], kafka_host: str) -> dict[str, tuple[Listener, ...]]:
        """Return each broker's listeners. One that has only the default listener on `host` gets none.

        A controller with a port for admin tools gets the first broker's, from which it takes its security.
        """
        brokers, protocol = [broker.name for broker in self.spec.brokers], self.spec.protocol
        if not self.listeners and kafka_host not in ("", self.host):
            return {
                name: (Listener(protocol, addresses[name].kafka_port, protocol, host=kafka_host),) for name in brokers
            }
        return dict.fromkeys(self.spec.controller_ports, tuple(self.listeners)) | {
            name: tuple(listener.with_port_offset(number) for listener in self.listeners)
            for number, name in enumerate(brokers)
        }
