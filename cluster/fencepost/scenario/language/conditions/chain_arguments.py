"""Finds the built-in clients that connect the two ends of `delay(PRODUCER -> READER)`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from fencepost.analysis.clients.journeys import reachable_topics
from fencepost.analysis.outages.queries.chains import Chain
from fencepost.lab.selectors import SelectorError, did_you_mean


class Route(NamedTuple):
    """What one instance of a built-in client reads and writes. `application` is its name in the scenario."""

    application: str
    group: str
    reads: tuple[str, ...]
    writes: str


def find_chain(routes: Mapping[str, Route], source: str, end_kind: str, end: str) -> Chain:
    """Return the chain from a client to a group or a client. A member stands for its group. Raises SelectorError."""
    producers = {name: route for name, route in _named(routes, source).items() if route.writes}
    if not producers:
        writers = (route.application for route in routes.values() if route.writes)
        raise SelectorError(f"{source} is not a built-in producer{did_you_mean(source, writers)}")
    group = end if end_kind == "group" else _group_of(routes, end)
    readers = {name: route for name, route in routes.items() if route.group == group} if group else _named(routes, end)
    if not readers:
        groups = (route.group for route in routes.values() if route.group)
        raise SelectorError(f"no built-in client is in group {end}{did_you_mean(end, groups)}")
    if not group and len(readers) > 1:
        raise SelectorError(f"each instance of {end} reads every record: name one, such as {next(iter(readers))}")
    copiers = {name: route for name, route in routes.items() if route.reads and route.writes and name not in readers}
    links = [(topic, route.writes) for route in copiers.values() for topic in route.reads]
    reached = reachable_topics((route.writes for route in producers.values()), links)
    read = {topic for route in readers.values() for topic in route.reads}
    if reached.isdisjoint(read):
        raise SelectorError(
            f"no chain connects {source} to {end}: the records of {source} reach {', '.join(sorted(reached))}, and "
            f"{end} reads {', '.join(sorted(read))}. Add a copier, with consume and to"
        )
    needed = reachable_topics(read, [(output, topic) for topic, output in links])
    between = (name for name, route in copiers.items() if route.writes in needed and reached.intersection(route.reads))
    return Chain(source, group or end, bool(group), frozenset(producers), frozenset(between), frozenset(readers))


def _named(routes: Mapping[str, Route], client: str) -> dict[str, Route]:
    return {name: route for name, route in routes.items() if client in (name, route.application)}


def _group_of(routes: Mapping[str, Route], client: str) -> str:
    reader = next((route for route in _named(routes, client).values() if route.reads), None)
    if reader is None:
        if any(route.group == client for route in routes.values()):
            raise SelectorError(f"{client} is a group: write group:{client}")
        readers = (route.application for route in routes.values() if route.reads)
        raise SelectorError(f"{client} is not a built-in consumer{did_you_mean(client, readers)}")
    return reader.group
