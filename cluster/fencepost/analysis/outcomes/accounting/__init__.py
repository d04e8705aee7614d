"""Derive each record's outcome from the ledger, and report possible violations as findings.

    logs           the outcome in the log, for clients that only the brokers report
    workloads      the same for built-in workloads, which report each record themselves
    groups         the outcome for each consumer group
    share_groups   the outcome for each share group
    processing     the order of processing, and processed records of aborted transactions
    duplicates     which stored records are copies of each other
    order          which stored records were overtaken

Each module counts the outcomes, and adds a finding where a guarantee may be broken. Where the evidence is insufficient,
it adds the reason why the check is inconclusive. For example, billing fetches 0-9, commits 10, and is killed:

    it reported 0-7 as processed     8 processed, 2 skipped     a finding for 8-9
    it reports nothing               10 delivered               inconclusive, because brokers cannot see processing
"""
