lab: v2
name: group-without-read
duration: 36s
lesson:
  chapter: Security
  title: A consumer needs two permissions
  teaches: A consumer needs READ permission on its group as well as on its topic.
  terms:
    ACL: An access control rule that allows or denies a user an operation on a topic or a group.
  opening: {at: 9s, view: group, focus: shop}
  predict: >-
    A consumer in the group shop reads the topic orders. While it is stopped, an administrator denies it READ on the
    group, and leaves the topic's ACLs unchanged. What happens when it starts again?
  choices:
    - It keeps reading, but cannot commit
    - It keeps reading until the next rebalance
    - It is rejected, and reads nothing until the permission is restored
  answer: It is rejected, and reads nothing until the permission is restored
  answer-check: [reads-nothing, rejected, catches-up]
  symptoms: [reads-nothing]
  observations: [rejected]
  moments:
    - at: 9500ms
      view: group
      focus: shop
      point: r1
      text: The consumer may use both the topic and the group, and keeps up.
      check: [rate(consumed(r1)) > 1]
    - after: refused
      decides: true
      view: cluster
      focus: orders
      point: r1
      text: >-
        The consumer has started again, but its group requests fail with GROUP_AUTHORIZATION_FAILED. The producer is
        unaffected.
      check: ["errors(r1, GROUP_AUTHORIZATION_FAILED) > 0", rate(consumed(r1)) == 0, rate(acked(p1)) > 1]
    - after: allowed
      when: lag(group:shop) < 12
      view: group
      focus: shop
      point: r1
      text: With the permission restored, the consumer resumes at its committed offset and skips nothing.
      check: [catches-up, none-skipped]
  explains: >-
    Joining a group, sending heartbeats and committing all need READ on the group. Fetching needs only READ on the
    topic, but a consumer that cannot join has no partitions, and the Java client throws GroupAuthorizationException
    from poll. A running member can keep fetching until its session timeout.
  change:
    variant: denied-another-group
    after: refused + 3s
    view: group
    focus: shop
    point: r1
    text: Deny READ on another group instead.
    result: An ACL for another group does not affect the consumer. It rejoins and keeps reading.
    check: [rate(consumed(r1)) > 1]
  in-production:
    metric: ErrorsPerSec with error=GROUP_AUTHORIZATION_FAILED. The authorizer log names the user.
    check: [rejected]
    config: kafka-acls.sh --add --consumer --group shop --topic orders grants both permissions.
  mistakes:
    - Granting READ only on the topic.
    - Renaming the group in a release while the ACL keeps the old name. A prefixed ACL avoids this.
  read: ["Kafka documentation: Security, Authorization and ACLs", KIP-11, KIP-290]
cluster:
  brokers: 3
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  security: sasl
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 2/s}
  r1: {consume: orders, group: shop}
steps:
  - {id: restart, at: 10s, stop: r1, for: 3s}
  - {id: denied, at: 11s, revoke: {user: r1, operation: read, group: shop}}
  - {id: refused, after: restart.end + 6s, note: The consumer has had time to join}
  - {id: allowed, after: refused + 6s, grant: {user: r1, operation: read, group: shop}}
expect:
  - {id: reads-nothing, always: rate(consumed(r1)) == 0, between: [refused, allowed]}
  - {id: producer-goes-on, always: rate(acked(p1)) > 1, between: [refused, allowed]}
  - {id: catches-up, eventually: "lag(group:shop) < 12", within: 10s, of: allowed}
  - {id: rejected, sometimes: "metric(ErrorsPerSec, GROUP_AUTHORIZATION_FAILED) > 0", optional: true}
  - {id: none-skipped, finally: worked-at-least-once}
variants:
  denied-another-group:
    patch: {steps: {denied: {revoke: {group: billing}}, allowed: {grant: {group: billing}}}}
    verdicts: {reads-nothing: violated, rejected: violated}
