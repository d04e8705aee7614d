"""What clients did, according to their own histories. Broker events add only what brokers did.

    sends          the send behind each stored record: retries, resends and their order
    polls          the record behind each poll, and the poll behind each report of processing
    positions      why a consumer's position jumped
    transactions   which reported work an aborted transaction has undone
    completeness   whether a member on real brokers was unwatched, or watched late
    cursors        a group's progress in a partition, built from the four above

The rule is that a client's own record decides what it did. For example:

    c1 polls 0-4 of orders-0, and reports 0-2 as processed
    c1 is killed, and its group has committed 2
    c2 looks up the committed offset, polls 2-4, and reports them

No history has a seek, so the jump to 2 is the library's, and the lookup explains it. Record 2 was processed twice.

Records that no history covers are left to `clients.inference`, which this package does not import.
"""
