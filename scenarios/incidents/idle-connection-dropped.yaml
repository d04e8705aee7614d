lab: v2
name: idle-connection-dropped
incident:
  symptom: The first write after a quiet period times out. The brokers log nothing, and new connections work.
  cause: A load balancer or NAT gateway dropped the idle connection without notifying either side.
  metric: The producer's latency, while TotalTimeMs on the broker stays low
  fix: Set the client's connections.max.idle.ms below the load balancer's idle timeout.
  chart:
    wait: p1
    title: How long a write waited
    steps: {balancer: The load balancer drops connections after 6 idle seconds}
  source: https://github.com/confluentinc/librdkafka/issues/2845
duration: 24s
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 1}}}
clients:
  p1: {produce: orders, rate: 6/m, config: {request.timeout.ms: 5000}}
steps:
  - {id: balancer, at: 1s, blackhole: p1 -> brokers, idle: 6s}
expect:
  - {id: writes-are-prompt, finally: delay(p1) < 1s, verdict: violated}
  - {id: metric, never: "metric(TotalTimeMs, Produce, max) > 1s", optional: true}
observations: [metric]
variants:
  fix:
    patch:
      clients: {p1: {config: {connections.max.idle.ms: 3000}}}
    verdicts: {writes-are-prompt: holds}
