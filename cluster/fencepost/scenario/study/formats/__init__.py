"""Shows an `Answer`. A format does not depend on the kind of study, and does not read text back."""
