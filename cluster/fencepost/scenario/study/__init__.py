"""Many runs with one answer. Variants, seeds, sweeps and the standard failures are all cases times values times seeds.

    study      decides what a request means, and lists its runs
    running    runs them, on the workers of `pools`. `ranges` chooses the values of a range
    outcome    is what is kept of a run, and ranks the runs
    answer     turns the outcomes into rows, a headline, causes and notes, as data
    formats    shows an answer in a terminal, as Markdown and as a page

The command, Python and the web UI each build a `StudyRequest`, and pass the `Answer` to a format.
"""
