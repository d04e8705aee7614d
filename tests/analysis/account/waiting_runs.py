"""Small scenarios in which a client waits, and the main parts of their accounts."""

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation

SHOP = "shop: {produce: orders, rate: 4/s}"
READER = "r1: {consume: orders, config: {auto.offset.reset: earliest}}"
ONE_PARTITION = "{replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}"


def simulated(clients, steps, topic=ONE_PARTITION, cluster="", **options):
    scenario = f"""
        lab: v2
        name: account
        duration: 20s
        cluster: {{topics: {{orders: {topic}}}, {cluster}}}
        clients: {{{clients}}}
        steps: [{steps}]"""
    plan = make_plan(read_document(scenario), None, ("cluster/config/offsets.topic.num.partitions=1",))
    return run_in_simulation(plan, 1, "", is_hashing=False, **options)


def members(config, count=2, last=""):
    member = "consume: orders, group: g, commit: after, config: {auto.offset.reset: earliest, %s}"
    clients = [f"w{number}: {{{member % config.replace('#', str(number))}" for number in range(1, count + 1)]
    return f"{SHOP}, {'}, '.join(clients)}{last}}}"


def main_parts(account):
    """Return the kind and the configs of each part that is at least a twentieth of the wait."""
    assert sum(part.wait_s for part in account.parts) == pytest.approx(account.wait_s)
    parts = [part for part in account.parts if part.wait_s >= account.wait_s / 20]
    return [" ".join((part.kind, *map(str, part.configs))) for part in parts]


SESSION = "broker-session broker.session.timeout.ms=9000"
COOPERATIVE = "partition.assignment.strategy: cooperative-sticky"
