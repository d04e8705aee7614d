"""How a sentence states a count."""

PREDICATES = {
    "lost": ("lost {}", "record"),
    "dropped": ("had {} that never arrived", "record"),
    "skipped": ("skipped {}", "record"),
    "aborted": ("read {}", "aborted record"),
    "reordered": ("stored {} out of order", "record"),
    "failed": ("had {}", "failed send"),
    "unknown": ("had {} with an unknown outcome", "send"),
    "missed": ("missed {}", "record"),
    "duplicates": ("stored {}", "duplicate"),
    "repeated": ("repeated {}", "record"),
    "acked": ("acknowledged {}", "record"),
}
"""The predicate for each kind of figure, and the noun that it counts. The worst harm is first."""
