"""What became of each record? Its outcome in the log, and for each group that consumes it.

Three rules apply:

1. A record has exactly one outcome in its topic, and one for each group. So the counts add up.
2. An outcome needs evidence. A record without it is `unknown`, and the checks that cover it are inconclusive.
3. A record is identified by its offset and the leader that appended it, because a truncation lets an offset be reused.

For example, in one partition:

    b1 acknowledges 0-9 with acks=1
    b2 takes over with 0-7, and appends 8-11        8-9 of b1 are lost
    billing processes 0-3, and commits 6            4-5 are skipped, and the rest is pending

    orders: 12 stored, 2 lost
    billing: 4 processed, 2 skipped, 6 pending

A lost or skipped record becomes a `Finding`. `analysis.causes` explains it, and an invariant fails on it.

    counts       the outcomes, and their totals in a result
    progress     the outcomes for one group in one partition, also while a run continues
    accounting   the final outcomes in logs, groups and share groups
    checker      the same from clients' histories alone, where brokers are not traced
    findings     the anomalies, and their occurrences
    evidence     what all of these read
"""
