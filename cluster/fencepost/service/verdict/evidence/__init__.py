"""The facts of a run, and the `timeline` that they form for each input. Nothing here names a cause."""
