"""A small scenario for `tune`."""

LINGER = """
lab: v2
name: linger
duration: 2s
cluster: {brokers: 1, controllers: 1, topics: {orders: {replication-factor: 1}}}
clients: {shop: {produce: orders, rate: 2/s, config: {linger.ms: 900}}}
expect: [{id: quick, finally: delay(shop) < 300ms}]
"""
