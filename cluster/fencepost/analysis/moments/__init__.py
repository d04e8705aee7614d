"""What changed, and when? The faults of a run, and the cluster's reactions.

    change     one change, and the sentence for those that happen together
    cluster    the changes that a trace shows, event by event
    near_miss  how close a run with faults came to losing records

`report.narration` prints them, both during a run and in its result.
"""
