"""Why did it take that long, or what became of that record? One account for each harm of a run.

`RunResult.accounts` has them, the headline's first. Every story that a result tells is a view of one of them. A run
without harm has one account whose `harm` is None, with a short list of what happened. A result that nobody prints, such
as that of a sweep, has none.

An `Account` has a `title` and `links`, in the order of their times. A `Link` is one of two things:

    an event   Something happened at `at_s`: a fault, an election, a truncation. It may precede the wait.
    a part     From `at_s`, the record waited `wait_s` for one thing. The parts add up to the account's `wait_s`.

If a record waits for two things at once, the part is the one that ends last (`overlap`). The other is an event with
a `meanwhile_s`.

A link's `text` is made last, from its other fields. Code reads those, and never the text: `kind`, `subject`, `parties`,
`partitions`, `moves`, the `steps` at its root, the `configs` that decided it, and the `events` that prove it. Time that
the trace does not explain is a part of the kind `unexplained`.

`of_wait.account_of_wait(IndexedRun(trace, zero_us), harm)` needs only a trace. It asks a blocker what the record waits
for at a moment (`reason.Now`). The blocker returns a `Reason` with the events behind it, or None if the trace shows
none. Blockers call each other, down to a step or a setting:

    of_chain      each copier in turn, and then the last reader
    of_read       its write, its commit, an open transaction, a member, the serving replica, or earlier records
    of_group      a member, a rebalance, or a timer
    of_send       the commit, a transaction, or its request
    of_request    a quota, a connection, a leader, a backoff or a timeout
    of_rejection  what makes a broker return the error that a client retries
    of_partition  a follower, the minimum ISR, a session, an eligible replica, or the quorum
    of_topic      too few brokers for a topic, the logs that fill a disk, or old timestamps
    backlog       the interruptions that put other records ahead of it
    faults        the step that took a process or a link away, or `idle_connections` that it silenced

To add a kind of wait, return a new kind from a blocker, and give it a sentence in `wording`. `of_record` and
`of_copy` have the accounts that are no waits. `report.accounts` gives each harm of a result its account.
"""
