"""Why did it take that long, or what became of that record? One account for each harm of a run.

`RunResult.accounts` has them, the headline's first. Every story that a result tells is a view of one of them. A run
without harm has one account whose `harm` is None, with a short list of what happened. A result that nobody prints, such
as that of a sweep, has none.

An `Account` has a `title` and `links`, in the order of their times. A `Link` is one of two things:

    an event   Something happened at `at_s`: a fault, an election, a truncation. It may precede the wait.
    a part     From `at_s`, the record waited `wait_s` for one thing. The parts add up to the account's `wait_s`.

A link's `text` is made last, from its other fields. Code reads those, and never the text: `kind`, `subject`, `parties`,
`partitions`, `moves`, the `steps` at its root, the `configs` that decided it, and the `events` that prove it. Time that
the trace does not explain is a part of the kind `unexplained`.

    harm     what an account is about
    link     the types above
    wording  one sentence for each kind of link
"""
