"""Small scenarios with a group of workers, and the text of their accounts."""

from fencepost.scenario import make_plan, read_document, run_in_simulation

WORKER = "consume: orders, group: g, committed: end"
ONE_BROKER = "brokers: 1"
DISTANT = "brokers: [{id: b1, rack: a}], network: {links: [{between: [a, far], latency: 150ms}]}"


def simulated(clients, check, *, steps="", cluster=ONE_BROKER, topic="{}", duration="8s"):
    replicas = 1 if cluster in (ONE_BROKER, DISTANT) else 3
    scenario = f"""
        lab: v2
        name: account
        duration: {duration}
        cluster:
          {{controllers: 1, {cluster}, topics: {{orders: {topic}}}, config: {{
            offsets.topic.num.partitions: 1, offsets.topic.replication.factor: {replicas},
            transaction.state.log.num.partitions: 1, transaction.state.log.replication.factor: 1,
            transaction.state.log.min.isr: 1, group.initial.rebalance.delay.ms: 0}}}}
        clients: {{{clients}}}
        steps: [{steps}]
        expect: [{{{check}}}]"""
    return run_in_simulation(make_plan(read_document(scenario)), 1, "", is_hashing=False)


def story(run):
    return [" ".join((link.kind, *map(str, link.configs))) for link in run.result.accounts[0].links]


NONE_FAILED, PROMPT_READS = "finally: failed(shop) == 0", "always: delay(group:g) < 3s"
