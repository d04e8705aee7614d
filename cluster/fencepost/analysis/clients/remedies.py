"""What would decide an inconclusive check. Every reason ends with a remedy, and these are the shared ones."""

from fencepost.base.plain_text import shown

WAIT = "To decide it, heal all faults, and check again once the cluster has recovered"
END_TRANSACTION = "To decide it, commit or abort that transaction before the check"
KEEP_RECORDS = "To decide it, keep the records until the check: set cleanup.policy=delete and retention.ms=-1"
CATCH_UP = "Let a member catch up and commit before the check"
WATCH_PRODUCER = "To decide it, call cluster.watch(producer) before it sends"
WATCH_CONSUMER = "To decide it, call cluster.watch(consumer), and pass the whole record to processed()"
COMPARE_OUTPUT = "To decide it, check the application's output with verify(group=, input=, output=)"
READ_BACK = "To decide it, read the topic back in the test, and compare it with what was sent"
REPORT_AFTER_COMMIT = "Call processed(record) after the transaction has committed"


def how_to_report(group: str) -> str:
    """Return the advice on how a test can report processing to the checks."""
    return f'call cluster.processed(record, group="{shown(group)}") after each record'
