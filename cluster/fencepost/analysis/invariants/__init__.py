"""Does a guarantee hold? The invariants, and their evaluation on the evidence of a run.

An invariant has one of three results:

    violated    It found a violation.
    unknown     It found none, but it had nothing to check, or some record's outcome could not be decided.
    holds       It checked at least one item of its `subject`, and decided all of them.

A broker invariant, such as `leader-in-isr`, follows trace events as they arrive. A client invariant, such as
`no-lost-acks`, reads the outcomes of the records when the run ends. For example:

    p1 gets acknowledgements for 300 records        the subject of no-lost-acks has 300 items
    b3 becomes leader without 4 of them             `outcomes` reports 4 records as lost
    no-lost-acks                                    violated, by 4 records

Had p1 used acks=0, no record would have been acknowledged, and the result would be unknown.

`catalogue` has one module for each invariant, `registry` lists them, and `invariant_set` runs them.
"""
