"""Check a recording against a contract, for `fencepost test` and for `verify`. Nothing here runs a program.

Each layer imports only those below it:

    evaluation     runs the checks, and returns the verdict
    like_baseline  compares values with those of the run without faults
    checks         final values, dead letters and the other checks beyond counting
    comparison     matches outputs to inputs, and counts them
    diagnosis      the cause of a finding
    evidence       facts and timelines

A verdict takes four steps:

1. Match each output to its input, by one location of the ID in each destination (`id_locations`).
2. Count the outputs of each input against the contract (`expectation`, `findings`), and compare final values
   (`state_checks`). A dead letter settles its input (`dead_letters`).
3. Decide whether missing output is lost or late (`missing_output`). It is lost only if the service has moved past it.
4. Explain each finding from the timeline of its input (`timeline`, `loss_causes`, `stall_causes`,
   `duplicate_causes`). A cause names the facts that prove it. Without them it is unknown.

A failure stands on its own. A pass also needs evidence, so `evaluation` lists the reasons for an inconclusive result.

For example, the contract is `expect: {invoices: 1}`, and orders 7, 8 and 9 are at those offsets of one partition. The
invoices have the IDs of 7 and 9 in the field `order`, so order 8 lacks output. The service has committed offset 10, and
order 9 has its invoice, so order 8 is lost and not late. Its timeline shows that a write with its ID was rejected, and
that no other followed. The result is "1 record lost", with the cause `delivery-error`.
"""
