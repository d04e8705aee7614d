"""Small scenarios with an outage, and the outages that they report."""

import json

from fencepost.analysis.report import terminal_text

SHOP = "clients:\n  shop: {produce: orders, rate: 5/s}\n"
WORKER = "  worker: {consume: orders, group: billing, commit: after, config: {auto.offset.reset: earliest}}\n"
ONE_REPLICA = "cluster/topics/orders={replicas: [[b1]], replication-factor: 1}"


def outage_of(result, name):
    return next(one for one in result.outages if one.name == name)


def text_of(result):
    return " ".join(terminal_text(result).split())


def expecting(*conditions, kind="finally"):
    return f"\nexpect: {json.dumps([{'id': f'c{index}', kind: one} for index, one in enumerate(conditions)])}"
