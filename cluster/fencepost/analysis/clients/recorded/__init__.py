"""What clients did, according to their own histories. Broker events add only what brokers did.

    sends          the send behind each stored record: retries, resends and their order
    polls          the record behind each poll, and the poll behind each report of processing
    positions      why a consumer's position jumped
    transactions   which reported work an aborted transaction has undone
    completeness   whether a member on real brokers was unwatched, or watched late
    cursors        a group's progress in a partition, built from the four above

Records that no history covers are left to `clients.inference`, which this package does not import.
"""
