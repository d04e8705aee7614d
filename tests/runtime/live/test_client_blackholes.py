"""A blackhole silences only the client connections that were open when it began."""

from random import Random
from unittest.mock import Mock

from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.faults.link_table import ClientConnection, LinkTable

BLACKHOLE = LinkRule("shop", "b1", blackholes=True, fault="silent")


def test_later_connection_works_even_after_another_fault_begins():
    table = LinkTable("b1", Random(1))
    earlier_socket, later_socket = Mock(), Mock()
    earlier = ClientConnection(table, "shop", "b1", earlier_socket)
    table.replace([BLACKHOLE])
    later = ClientConnection(table, "shop", "b1", later_socket)
    table.replace([BLACKHOLE, LinkRule("b1", "b2", latency_ms=10)])
    assert not earlier.admit("shop")
    assert later.admit("shop")

    table.replace([])
    earlier_socket.abort.assert_called_once()
    later_socket.abort.assert_not_called()
