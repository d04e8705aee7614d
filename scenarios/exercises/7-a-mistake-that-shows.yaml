lab: v2
name: a-mistake-that-shows
duration: 24s
lesson:
  chapter: Security
  title: Fail early
  teaches: A wrong password is easier to diagnose if it fails soon after the change.
  exercise:
    task: >-
      The password of p1's user is changed, but p1 keeps the old one. At present, that goes unnoticed until the next
      broker restart. Change the cluster's config so that p1 fails within 15 seconds. The producer p2 must keep
      writing, and keep its connection.
    yours: [cluster/config]
    runs: 3
    view: partition
    focus: orders-0
    hints:
      - Brokers check a password only when a client logs in. How long does a login stay valid?
      - connections.max.reauth.ms limits that time. 0 means no limit.
    solution:
      cluster:
        config: {connections.max.reauth.ms: 5000}
    wrong:
      reject-all-records: {cluster: {config: {message.max.bytes: 1}}}
      close-all-connections: {cluster: {config: {connections.max.idle.ms: 100}}}
      too-late: {cluster: {config: {connections.max.reauth.ms: 60000}}}
  explains: >-
    Brokers check the password when a connection opens. With connections.max.reauth.ms=5000, a login is valid for five
    seconds. After that, the client must log in again (KIP-368), or the broker closes the connection. Use a longer
    period in production, such as an hour.
cluster:
  brokers: 1
  controllers: 1
  security: sasl
  config: {connections.max.reauth.ms: 0}
  topics: {orders: {partitions: 1}}
clients:
  p1: {produce: orders, rate: 4/s}
  p2: {produce: orders, rate: 2/s}
steps:
  - {id: connected, at: 1s, note: Both producers have logged in}
  - {id: changed, at: 3s, password: {user: p1}}
  - {id: later, after: changed + 17s, note: p1 should have failed by now}
  - {id: end, after: later + 3s, note: The observation ends}
expect:
  - {id: p1-stops-writing, always: rate(acked(p1)) == 0, between: [later, end]}
  - {id: its-login-fails, sometimes: metric(failed-authentication-total) > 0}
  - {id: p2-keeps-writing, always: rate(acked(p2)) > 0}
  - {id: connections-stay-open, always: metric(connection-count) >= 2, between: [connected, changed]}
  - {id: producer-recovers, finally: clients-recover, verdict: any}
