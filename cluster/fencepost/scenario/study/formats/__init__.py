"""Shows an `Answer`. A format does not ask what kind of study it has, and does not read text back."""
