lab: v2
name: password-changed
duration: 36s
lesson:
  chapter: Security
  title: A changed password
  teaches: >-
    Brokers check a password only when a client connects, so an old password keeps working until the connection breaks.
  terms:
    SASL: The protocol with which a client logs in to a broker.
  details: [controllers, isr]
  opening: {at: 3s, view: overview, focus: orders}
  predict: >-
    The password of a producer's user is changed, but the producer keeps the old one. Ten seconds later, all brokers
    restart. When does the producer fail?
  choices:
    - Immediately, with its next request
    - Never, because it has already logged in
    - When the brokers restart
  answer: When the brokers restart
  answer-check: [works-on, locked-out]
  observations: [locked-out, logins-fail]
  moments:
    - after: changed + 8s
      view: cluster
      focus: orders
      point: p1
      text: The password has changed, but the producer's open connections still work.
      check: [rate(acked(p1)) > 1, metric(failed-authentication-total) == 0]
    - after: later
      decides: true
      view: cluster
      focus: orders
      point: p1
      text: >-
        The restart closed every connection. The brokers are healthy, but the producer's logins fail with
        SASL_AUTHENTICATION_FAILED.
      check: ["errors(p1, SASL_AUTHENTICATION_FAILED) > 0", rate(acked(p1)) == 0, all-partitions-led]
    - after: end
      view: metrics
      focus: failed-authentication-total
      text: >-
        Failed logins begin once the restarted brokers accept connections, although the cause is the earlier password
        change.
      check: [rate(metric(failed-authentication-total)) > 0]
  explains: >-
    A broker authenticates each connection once, so changing a password or removing a user affects only new connections.
    That can be weeks later. With connections.max.reauth.ms, clients must log in again periodically (KIP-368), so a
    mistake shows up soon after the change.
  change:
    variant: same-password
    after: later + 3s
    view: cluster
    focus: orders
    point: p1
    text: Restart the brokers without changing the password.
    result: With the password unchanged, the producer logs in again after the restart and continues.
    check: [rate(acked(p1)) > 1]
  in-production:
    metric: failed-authentication-total rises after the restart.
    check: [logins-fail]
    config: connections.max.reauth.ms (0, meaning never). To rotate a password, use a second user during the transition.
  mistakes:
    - Blaming the restart and rolling back an upgrade, when the cause was the earlier password change.
    - Assuming that removing a user disconnects it.
  read: ["Kafka documentation: Security, Authentication using SASL", KIP-368, KIP-554]
cluster:
  brokers: 3
  controllers: 1
  security: sasl
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 2/s}
steps:
  - {id: changed, at: 4s, password: {user: p1}}
  - {id: restart, after: changed + 10s, kill: brokers, as: victims}
  - {id: up, after: restart + 2s, start: $victims}
  - {id: later, after: up + 12s, note: All brokers are running again}
  - {id: end, after: later + 6s, note: The observation ends}
expect:
  - {id: works-on, always: rate(acked(p1)) > 1, between: [changed, restart]}
  - {id: locked-out, always: rate(acked(p1)) == 0, between: [later, end]}
  - {id: logins-fail, sometimes: metric(failed-authentication-total) > 0, optional: true}
  - {id: producer-recovers, finally: clients-recover, verdict: violated}
variants:
  same-password:
    patch: {steps: {changed: {password: null, note: The password is unchanged}}}
    verdicts: {locked-out: violated, logins-fail: violated, producer-recovers: holds}
