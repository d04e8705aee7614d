"""The answer of a study, as data. `answering` builds it, and the other modules supply its parts."""
