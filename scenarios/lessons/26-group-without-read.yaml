lab: v1
name: group-without-read
duration: 60s
lesson:
  chapter: Security
  title: A consumer needs two permissions
  teaches: A consumer needs READ permission on its group as well as on its topic.
  terms:
    ACL: An access control rule that allows or denies a user an operation on a topic or a group.
  predict: >-
    A consumer in the group shop is reading the topic orders. An administrator denies it READ on the group, and leaves
    the topic's ACLs unchanged. What happens to the consumer?
  choices:
    - It keeps reading, but cannot commit
    - It keeps reading until the next rebalance
    - It is rejected, and reads nothing until the permission is restored
  answer: It is rejected, and reads nothing until the permission is restored
  answer-check: [reads-nothing, rejected, catches-up]
  moments:
    - at: 11s
      view: group
      focus: shop
      point: r1
      text: The consumer may use both the topic and the group, and keeps up.
      check: [rate(consumed(r1)) > 5]
    - after: refused
      view: cluster
      focus: orders
      point: r1
      text: The consumer's group requests fail with GROUP_AUTHORIZATION_FAILED. The producer is unaffected.
      check: ["errors(r1, GROUP_AUTHORIZATION_FAILED) > 0", rate(consumed(r1)) == 0, rate(acked(p1)) > 5]
    - after: allowed
      when: lag(group:shop) < 20
      view: group
      focus: shop
      point: r1
      text: With the permission restored, the consumer resumes at its committed offset and skips nothing.
      check: [catches-up, none-skipped]
  explains: >-
    Joining a group, sending heartbeats and committing all need READ on the group. Fetching needs only READ on the
    topic, but a consumer that is not a member has no partitions to fetch. The Java client throws
    GroupAuthorizationException from poll, which usually ends the application.
  change:
    variant: denied-another-group
    text: Deny READ on another group instead.
    result: The consumer keeps reading.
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
  p1: {produce: orders, rate: 10/s}
  r1: {consume: orders, group: shop}
steps:
  - {id: denied, at: 12s, revoke: {user: r1, operation: read, group: shop}}
  - {id: refused, after: denied + 8s, note: The ACL has been in effect for eight seconds}
  - {id: allowed, after: refused + 10s, grant: {user: r1, operation: read, group: shop}}
expect:
  - {id: reads-nothing, always: rate(consumed(r1)) == 0, between: [refused, allowed]}
  - {id: producer-goes-on, always: rate(acked(p1)) > 5, between: [refused, allowed]}
  - {id: catches-up, eventually: "lag(group:shop) < 20", within: 25s, of: allowed}
  - {id: rejected, sometimes: "metric(ErrorsPerSec, GROUP_AUTHORIZATION_FAILED) > 0", optional: true}
  - {id: none-skipped, finally: worked-at-least-once}
variants:
  denied-another-group:
    patch: {steps: {denied: {revoke: {group: billing}}, allowed: {grant: {group: billing}}}}
    verdicts: {reads-nothing: violated, rejected: violated}
