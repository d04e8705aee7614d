"""A scenario for `--why` to explain."""

CLUSTER = """
lab: v2
name: small
duration: 6s
cluster:
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {replicas: [[b1, b2]]}}
clients:
  shop: {produce: orders, rate: 5/s}
"""
ONE_OF_TWO = f"""{CLUSTER}
steps:
  - {{id: blip, at: 500ms, slow: shop -> brokers, latency: 20ms, for: 500ms}}
  - {{id: cut, at: 2s, isolate: shop, for: 2s}}
expect: [{{id: prompt, finally: outage(shop) < 1s, verdict: violated}}]
"""
