# One member reads a few records. Nothing fails.
lab: v2
name: lone-member
duration: 2s
cluster: {brokers: 1, controllers: 1, profile: fast, config: {offsets.topic.num.partitions: 1}, topics: {orders: {records: 5}}}
clients:
  w1: {consume: orders, group: g1, config: {auto.offset.reset: earliest}}
expect:
  - {id: clients-recover, finally: clients-recover}
