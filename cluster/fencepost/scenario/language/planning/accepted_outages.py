"""Exempts the topics in `imported/accepted-outages` from the limits on waits that an import has written."""

from __future__ import annotations

from collections.abc import Collection

from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.scenario import Scenario


def without_accepted_waits(document: Document, scenario: Scenario) -> Document:
    """Remove the limits that only accepted outages decide.

    A group has one delay for all its topics. So one that also has others keeps its limit, and reads only those.
    """
    imported = scenario.imported
    if imported is None or not imported.accepted_outages:
        return document
    accepted = {*imported.accepted_outages}
    accepted |= {part for part, topic in imported.parts.items() if topic in accepted}
    exempt: list[str] = []
    subscriptions: Document = {}
    for check, subject in imported.limits.items():
        clients = {name: each for name, each in scenario.clients.items() if subject in (name, f"group:{each.group}")}
        limited = {name: topics for name, each in clients.items() if (topics := _limited_topics(each, accepted))}
        if clients and not limited:
            exempt.append(check)
        subscriptions |= {name: {"consume": topics} for name, topics in limited.items() if clients[name].consume}
    checks = [check for check in document.get("expect", []) if check["id"] not in exempt]
    return {**patched(document, {"clients": subscriptions}), "expect": checks}


def _limited_topics(client: Client, accepted: Collection[str]) -> list[str]:
    has_accepted_coordinator = (client.group is not None and "__consumer_offsets" in accepted) or (
        client.is_transactional and "__transaction_state" in accepted
    )
    topics = client.read_topics or (client.topic,)
    return [] if has_accepted_coordinator else [topic for topic in topics if topic not in accepted]
