"""The producer. A record goes from `producer` through `accumulator` and `sender` to its partition's leader."""
