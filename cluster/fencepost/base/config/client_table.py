"""What is known about each client config. Java's defaults are the fields of its model, in `fencepost.client`.

A heading has the role that the configs below it are for. An entry has Java's name, its values (a type with a range,
choices, or `text`), and any of these tags:

- `any-case`: Java accepts its choices in any case;
- `aiokafka`: aiokafka has it too. `aiokafka=x` names an argument that is spelled differently;
- `counterpart=x`: librdkafka lacks it, and its nearest config has another entry;
- `needs=group`, `needs=classic`: only a member of a group, or of a classic group, can set it;
- `traced`: a workload reports its value, in the table's order, so that an account can name it;
- `probed=n`: `--why` tries other values even at its default, the lowest `n` first. `for=x` limits that to one of the
  `CLIENT_KINDS` in `scenario/why/setting_table.py`, and `if-named` to runs whose accounts name it;
- `cures=x,y`: the harms to records that it can reduce; `with=x,y`: the configs that also decide whether it expires;
- `slow`: its default is minutes, so a tenth may still not expire in a run;
- `timeout`: a client gives up after it, although its name does not end in `timeout.ms`;
- `limits-retries`: with a lower value, sends fail after a shorter outage.

Indented lines add:

- `librdkafka`: the config that does the same job, with its aliases, its default (`-`: none) and its values. Its tags
  are `role=x`, `support=x`, `off-at-zero`, and `fields=x,y` unless it sets the model's field that has Java's name;
- `costs`: the trade-off of a lower value and, after `|`, of a higher one;
- `omitted`: the trade-off of the default, if the values have no order.

Under a heading with a support, each entry is a `librdkafka` line for a config that Java lacks. The table is closed,
because a scenario must not be able to set addresses, credentials or paths.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

TABLE = """
[both]
request.timeout.ms INT:0.. aiokafka traced probed=9 cures=duplicates,reordered
    librdkafka socket.timeout.ms 60000 10..300000
    costs a slow broker causes more retries | a dead connection is noticed later
retry.backoff.ms LONG:0.. aiokafka traced
    librdkafka retry.backoff.ms 100 1..300000
    costs more attempts during an outage | a client resumes later after an outage
retry.backoff.max.ms LONG:0.. traced
    librdkafka retry.backoff.max.ms 1000 1..300000
    costs more attempts during an outage | a client resumes later after an outage
reconnect.backoff.max.ms LONG:0.. traced
    librdkafka reconnect.backoff.max.ms 10000 0..3600000
    costs more attempts during an outage | a client resumes later after an outage
socket.connection.setup.timeout.ms LONG traced
    librdkafka socket.connection.setup.timeout.ms 30000 1000.. \
        fields=socket.connection.setup.timeout.ms,socket.connection.setup.timeout.max.ms
connections.max.idle.ms LONG aiokafka traced probed=16 cures=lost,dropped slow
    librdkafka connections.max.idle.ms 0 0.. off-at-zero
    costs more new connections | a dead idle connection is kept for longer
metadata.max.age.ms LONG:0.. aiokafka traced probed=15 cures=skipped slow
    librdkafka topic.metadata.refresh.interval.ms 300000 -1..3600000 off-at-zero
    costs more requests | new partitions and leaders are found later
[consumer]
client.rack text aiokafka traced
    librdkafka client.rack - text role=both
[producer]
delivery.timeout.ms INT:0.. traced probed=8 if-named limits-retries
    librdkafka message.timeout.ms,delivery.timeout.ms 300000 0.. off-at-zero
    costs | the application learns of a failure later
max.block.ms LONG:0.. counterpart=message.timeout.ms traced probed=13 if-named \
    with=buffer.memory,batch.size timeout limits-retries
    costs | send() can block the application for longer
linger.ms LONG:0.. aiokafka traced probed=11
    librdkafka linger.ms,queue.buffering.max.ms 5 0.0..900000
    costs smaller batches | each record can wait that long for its batch
retries INT:0..2147483647 traced limits-retries
    librdkafka retries,message.send.max.retries 2147483647 0..
    costs | the application learns of a failure later
transaction.timeout.ms INT aiokafka traced probed=7 for=transactional
    librdkafka transaction.timeout.ms 60000 1000.. support=ignored-by-model
    costs a longer transaction is aborted | an abandoned transaction blocks readers for longer
[consumer]
heartbeat.interval.ms INT aiokafka needs=classic traced probed=4 if-named
    librdkafka heartbeat.interval.ms 3000 1..3600000
    costs more requests | a member notices a rebalance later
max.poll.interval.ms INT:1.. aiokafka traced probed=1 for=member with=max.poll.records timeout
    librdkafka max.poll.interval.ms 300000 1..86400000
    costs slow work removes a member from its group | a stuck member is replaced later
max.poll.records INT:1.. aiokafka traced probed=2 for=working
    librdkafka max.poll.records 500 1.. support=ignored
    costs more polls and commits | more work between two polls
isolation.level read_committed|read_uncommitted aiokafka traced
    librdkafka isolation.level read_committed read_committed|read_uncommitted
auto.offset.reset latest|earliest|none aiokafka traced
    librdkafka auto.offset.reset latest earliest|smallest|beginning|latest|largest|end|error
fetch.min.bytes INT:0.. aiokafka traced
    librdkafka fetch.min.bytes 1 1..100000000
    costs more requests | a fetch waits for more data
fetch.max.wait.ms INT:0.. aiokafka traced
    librdkafka fetch.wait.max.ms 500 0..300000
    costs more requests | a fetch waits longer for its minimum size
max.partition.fetch.bytes INT:0.. aiokafka traced probed=6
    librdkafka max.partition.fetch.bytes,fetch.message.max.bytes 1048576 1..1000000000
    costs more requests | the client needs more memory
fetch.max.bytes INT:0.. aiokafka traced
    librdkafka fetch.max.bytes 52428800 0..2147483135
    costs more requests | the client needs more memory
[producer]
batch.size INT:0.. aiokafka=max_batch_size traced probed=10
    librdkafka batch.size 1000000 1..
    costs more requests | the client needs more memory
max.in.flight.requests.per.connection INT:1.. traced probed=14 cures=reordered,duplicates
    librdkafka max.in.flight.requests.per.connection,max.in.flight 1000000 1..1000000 role=both
    costs less throughput on a slow link | the client needs more memory
[consumer]
partition.assignment.strategy text aiokafka needs=group,classic traced
    librdkafka partition.assignment.strategy range,roundrobin text
    omitted the default is eager, so every member stops reading during a rebalance
group.instance.id text aiokafka needs=group traced
    librdkafka group.instance.id - text
    omitted each restart of a member rebalances the group
group.remote.assignor text needs=group traced
    librdkafka group.remote.assignor - text
session.timeout.ms INT aiokafka needs=classic traced probed=3 for=committing
    librdkafka session.timeout.ms 45000 1..3600000
    costs a shorter pause removes a member from its group | a crashed member is replaced later
auto.commit.interval.ms INT:0.. aiokafka needs=group probed=5 for=auto-committing cures=repeated
    librdkafka auto.commit.interval.ms 5000 0..86400000
    costs more commits | a crash repeats more records
allow.auto.create.topics true|false
    librdkafka allow.auto.create.topics - true|false role=both
check.crcs true|false aiokafka
    librdkafka check.crcs false true|false
default.api.timeout.ms INT:0.. counterpart=socket.timeout.ms
enable.auto.commit true|false aiokafka
    librdkafka enable.auto.commit true true|false
exclude.internal.topics true|false aiokafka
group.protocol CONSUMER|CLASSIC any-case needs=group
    librdkafka group.protocol classic classic|consumer
    omitted every member waits for the slowest in a rebalance
rebalance.timeout.ms text aiokafka counterpart=max.poll.interval.ms
share.acknowledgement.mode implicit|explicit
share.acquire.mode batch_optimized|record_limit
[producer]
buffer.memory LONG:0.. probed=12 for=padding
    librdkafka queue.buffering.max.kbytes 1048576 1..
    costs send() blocks or fails sooner | the client needs more memory
acks all|-1|0|1
    omitted each send waits for all in-sync replicas
buffer.memory.allocation.strategy FULL|INCREMENTAL any-case
compression.gzip.level INT:-1..9 counterpart=compression.level
compression.lz4.level INT:1..17 counterpart=compression.level
compression.zstd.level INT:-131072..22 counterpart=compression.level
compression.type none|gzip|snappy|lz4|zstd aiokafka
    librdkafka compression.type,compression.codec none none|gzip|snappy|lz4|zstd|inherit
    omitted more network traffic and disk space
enable.idempotence true|false aiokafka
    librdkafka enable.idempotence false true|false
    costs | it needs acks=all, and at most 5 requests in flight
max.request.size INT:0.. aiokafka
    librdkafka message.max.bytes 1000000 1000..1000000000 role=both
    costs smaller records are rejected | requests need more memory
metadata.max.idle.ms LONG:5000..
partitioner.adaptive.partitioning.enable true|false
    librdkafka sticky.partitioning.linger.ms 10 0..900000 fields=sticky.ms
partitioner.availability.timeout.ms LONG:0..
partitioner.class text
    librdkafka partitioner consistent_random \
        consistent|consistent_random|murmur2|murmur2_random|fnv1a|fnv1a_random|random
partitioner.ignore.keys true|false
partitioner.rack.aware true|false
transaction.two.phase.commit.enable true|false
[both]
bootstrap.resolve.timeout.ms LONG:0..
client.dns.lookup use_all_dns_ips|resolve_canonical_bootstrap_servers_only
    librdkafka client.dns.lookup use_all_dns_ips use_all_dns_ips|resolve_canonical_bootstrap_servers_only \
        support=ignored-by-model
enable.metrics.push true|false
    librdkafka enable.metrics.push true true|false support=ignored-by-model
metadata.cluster.check.enable true|false
metadata.recovery.rebootstrap.trigger.ms LONG:0..
    librdkafka metadata.recovery.rebootstrap.trigger.ms 300000 0..
metadata.recovery.strategy REBOOTSTRAP|NONE any-case
    librdkafka metadata.recovery.strategy rebootstrap none|rebootstrap
metrics.num.samples INT:1..
metrics.recording.level INFO|DEBUG|TRACE
metrics.sample.window.ms LONG:0..
receive.buffer.bytes INT:-1..
    librdkafka socket.receive.buffer.bytes 0 0..100000000 support=ignored-by-model
reconnect.backoff.ms LONG:0..
    librdkafka reconnect.backoff.ms 100 0..3600000
    costs more attempts during an outage | a client resumes later after an outage
sasl.kerberos.min.time.before.relogin LONG
sasl.login.connect.timeout.ms INT
sasl.login.read.timeout.ms INT
sasl.login.refresh.buffer.seconds SHORT:0..3600
sasl.login.refresh.min.period.seconds SHORT:0..900
sasl.login.retry.backoff.max.ms LONG
sasl.login.retry.backoff.ms LONG
sasl.oauthbearer.assertion.algorithm ES256|RS256 any-case
sasl.oauthbearer.assertion.claim.exp.seconds INT:0..86400
sasl.oauthbearer.assertion.claim.jti.include true|false
sasl.oauthbearer.assertion.claim.nbf.seconds INT:0..3600
sasl.oauthbearer.clock.skew.seconds INT
sasl.oauthbearer.header.urlencode true|false
sasl.oauthbearer.jwks.endpoint.refresh.ms LONG
sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms LONG
sasl.oauthbearer.jwks.endpoint.retry.backoff.ms LONG
security.protocol SASL_SSL|PLAINTEXT|SSL|SASL_PLAINTEXT any-case
send.buffer.bytes INT:-1..
    librdkafka socket.send.buffer.bytes 0 0..100000000 support=ignored-by-model
socket.connection.setup.timeout.max.ms LONG counterpart=socket.connection.setup.timeout.ms
[both modeled]
api.version.request.timeout.ms 10000 1..300000 fields=handshake.timeout.ms
    costs a slow broker causes more new connections | a dead connection is noticed later
metadata.max.age.ms 900000 1..86400000 fields=metadata.expiry.ms
receive.message.max.bytes 100000000 1000.. fields=response.bytes.max
topic.metadata.propagation.max.ms 30000 0..3600000 fields=topic.propagation.ms
[producer modeled]
batch.num.messages 10000 1..1000000 fields=batch.records.max
compression.level -1 -1..12
queue.buffering.max.messages 100000 0.. off-at-zero fields=queue.records.max
    costs sends fail sooner during an outage | the client needs more memory
request.timeout.ms 30000 1..900000 fields=produce.timeout.ms
[consumer modeled]
enable.auto.offset.store true true|false
fetch.error.backoff.ms 500 0..300000 fields=fetch.error.backoff.ms
fetch.queue.backoff.ms 1000 0..300000 fields=prefetch.backoff.ms
queued.max.messages.kbytes 65536 1..2097151 fields=prefetch.bytes
queued.min.messages 100000 1..10000000 fields=prefetch.records
[both ignored-by-model]
broker.address.family any any|v4|v6
broker.address.ttl 1000 0..86400000
message.copy.max.bytes 65535 0..1000000000
socket.keepalive.enable false true|false
socket.nagle.disable true true|false
[both ignored]
api.version.fallback.ms 0 0..604800000
broker.version.fallback 0.10.0 text
builtin.features - text
client.software.name - text
client.software.version - text
debug - text
enable.random.seed true true|false
enabled_events 0 0..
internal.termination.signal 0 0..128
log.connection.close true true|false
log.queue false true|false
log.thread.name true true|false
log_level 6 0..7
reconnect.backoff.jitter.ms 0 0..3600000
socket.blocking.max.ms 1000 1..60000
statistics.interval.ms 0 0..86400000
topic.metadata.refresh.fast.cnt 10 0..1000
topic.metadata.refresh.sparse true true|false
[producer ignored]
delivery.report.only.error false true|false
produce.offset.report false true|false
[consumer ignored]
auto.commit.enable true true|false
consume.callback.max.messages 0 0..1000000
enable.partition.eof false true|false
offset.store.path . text
offset.store.sync.interval.ms -1 -1..86400000
[both real-only]
api.version.request true true|false
socket.max.fails 1 0..1000000
topic.metadata.refresh.fast.interval.ms 100 1..60000
[producer real-only]
enable.gapless.guarantee false true|false
queue.buffering.backpressure.threshold 1 1..1000000
queuing.strategy fifo fifo|lifo
[consumer real-only]
coordinator.query.interval.ms 600000 1..3600000
[both default-only]
topic.blacklist - text
[consumer default-only]
group.protocol.type consumer text
offset.store.method broker none|file|broker
"""


@dataclass(frozen=True, slots=True)
class Tie:
    """`greater` must be at least `factor` times `lesser`, plus `margin` and the config `plus`.

    `follows` says which of the two changes with the other, as its *companion*. With `clients`, they are configs of that
    kind of client, or of the brokers if the client has none of that name.
    """

    lesser: str
    greater: str
    follows: Literal["neither", "lesser", "greater", "either"] = "neither"
    clients: str = ""
    factor: float = 1
    margin: int = 0
    plus: str = ""
    is_heartbeat: bool = False
    """Whether `lesser` follows to a usual share of the session, and not just to the highest legal value."""


CLIENT_TIES = (
    # A session that is barely longer than the interval is accepted, but expires at the least delay.
    Tie("heartbeat.interval.ms", "session.timeout.ms", "lesser", "classic-member", factor=1.5, is_heartbeat=True),
    Tie("group.min.session.timeout.ms", "session.timeout.ms", clients="classic-member"),
    Tie("session.timeout.ms", "group.max.session.timeout.ms", clients="classic-member"),
    Tie("transaction.timeout.ms", "transaction.max.timeout.ms", clients="transactional"),
    Tie("request.timeout.ms", "delivery.timeout.ms", "greater", "limits-java-delivery", plus="linger.ms"),
    Tie("linger.ms", "delivery.timeout.ms", "greater", "limits-java-delivery", plus="request.timeout.ms"),
    Tie("session.timeout.ms", "max.poll.interval.ms", "either", "librdkafka-member"),
    Tie("reconnect.backoff.ms", "reconnect.backoff.max.ms", "either", "limits-reconnect-backoff"),
    # A client warns of a value above its maximum, and uses the maximum (`warnDisablingExponentialBackoff`).
    Tie("retry.backoff.ms", "retry.backoff.max.ms", "either", "limits-backoff"),
    Tie("socket.connection.setup.timeout.ms", "socket.connection.setup.timeout.max.ms", "either", "java"),
    Tie("linger.ms", "delivery.timeout.ms", "greater", "librdkafka", margin=1),
    # librdkafka accepts a smaller margin, but warns that its fetches will time out.
    Tie("fetch.max.wait.ms", "request.timeout.ms", clients="librdkafka", margin=1000),
)
