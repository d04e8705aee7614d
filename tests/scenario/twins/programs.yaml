lab: v2
name: programs
description: A program works, meets a fault and restarts. In the twin, it crashes and then hangs.
duration: 3m
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 0}
  topics: {orders: {}, invoices: {}}
clients:
  app: {run: [python, scenarios/example/billing.py], verify: {input: orders, output: invoices, keep-backlog: true}}
steps:
  - {id: started, when: working(app), timeout: 2m}
  - {id: probe, after: started, when: probed(app), timeout: 2m}
  - {id: lag, after: probe, slow: app -> brokers, latency: 10ms}
  - {id: hit, after: lag + 500ms, when: hits(app) > 0, timeout: 2m}
  - {id: committed, after: hit + 500ms, when: commits(app) > 0, timeout: 2m}
  - {id: deploy, after: committed, stop: app, for: 500ms}
  - {id: back, after: deploy.end, when: working(app), timeout: 2m}
variants:
  twin:
    patch:
      duration: 5s
      clients: {app: {run: [sh, -c, "mkdir crashed && exit 1; exec sleep 600"], verify: null}}
      steps: []
expect:
  - {sometimes: working(app)}
  - {sometimes: probed(app)}
  - {sometimes: settled(app)}
  - {sometimes: hits(app) > 0}
  - {sometimes: commits(app) > 0}
  - {sometimes: joined(app) > 0}
  - {sometimes: left(app) > 0}
  - {always: crashes(app) == 0}
  - {sometimes: weak-writes(app) > 0}
  - {always: gave-up(app)} # no write is denied, so there is nothing to wait for
