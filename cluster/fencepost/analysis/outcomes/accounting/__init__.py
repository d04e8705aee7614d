"""Derive each record's outcome from the ledger, and report possible violations as findings.

    logs           the outcome in the log, for clients that only the brokers report
    workloads      the same for built-in workloads, which report each record themselves
    groups         the outcome for each consumer group
    share_groups   the outcome for each share group
    processing     the order of processing, and processed records of aborted transactions
    duplicates     which stored records are copies of each other
    order          which stored records were overtaken

Where the evidence is insufficient, the check is inconclusive, and the reason is recorded.
"""
