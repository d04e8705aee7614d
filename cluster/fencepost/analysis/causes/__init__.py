"""Why did an anomaly happen? The events that prove its cause, and the configuration that permits it.

Kafka permits some anomalies, such as the loss of a record that was written with acks=1. Any other one is a bug in the
brokers. Two rules separate them:

1. The configuration must permit the anomaly. `contract` lists what Kafka's documentation permits.
2. Trace events must connect that permission to this record. Each becomes a fact in the cause's proof (`facts`).

With the first and without the second, the cause is `unknown`, and the result shows only what was observed. For example:

    b1 acknowledges offset 7 with acks=1, and is killed before a follower has fetched it
    b2 becomes leader with a log end offset of 7

    finding     orders-0@7 is lost
    cause       acks-1, because b2 took over without offset 7

If b2 had the record and it is still missing at the end, acks=1 does not explain that, and the run fails.

`anomaly_causes` selects the module that explains each kind of finding, and `summary` groups findings by their cause.
"""
