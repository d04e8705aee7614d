"""What changed, and when? The faults of a run, the cluster's reactions, and the clients' recovery.

    change     one change, and the sentence for those that happen together
    cluster    the changes that a trace shows, event by event
    clients    what the outages add: why clients waited, and when they resumed
    near_miss  how close a run with faults came to losing records

`report.narration` prints them, both during a run and in its result.
"""
