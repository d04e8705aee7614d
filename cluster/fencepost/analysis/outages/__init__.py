"""Who waited, and for how long. This package measures, and names no cause.

`tracking/` records waits while a trace is read, and `queries/` computes results from them. The modules beside those
two packages hold the types and rules that they share.

`tracker` follows a trace. It measures periods without service in `cluster`, `producers` and `consumers`, and `limits`
answers conditions from those. A client has a table of waits for each partition (`wait_times`), which gives its stalls.
At the end of a run, `delays` and `explanation` turn them into the values of the result, by these rules:

1. A record's delay runs from the call that sends it to its acknowledgement, or to its processing by a group.
2. An outage is a period without service of at least a second. `thresholds` has the limits.
3. An outage lists facts of its own time: the `active_steps`, and the `client_errors`. Its reasons are the account's.
4. Its `ended` gives the order of events. Only an experiment can show what ended it.
5. A wait that was going on when the final healing began is `unfinished`, and its length is a lower bound.

A running cluster has no end. There, `write_waits` measures the writes that wait now, and `observed_waits` keeps what
brokers can tell of earlier ones. Like `producers`, they get each send from `analysis.clients`, and measure it
by `wait_rules`.

A workload is a built-in client, and a history is the recorded calls of a user's client. A reader is a group, or a
consumer without one. A step is a scenario's action, such as a fault. The final healing undoes the faults of a run.

For example, step crash kills b2, the leader of orders-0, from 2 s to 20 s. b3 is elected at 11 s. Partition orders-0
has an outage of 9 s, which lists the step. Producer shop has one too, which also lists its failed connections. Both
ended by `itself`, because no step ended before 11 s.

`tests/analysis/outages/test_wait_rules.py` compares these ways of measuring on the same runs.
"""
