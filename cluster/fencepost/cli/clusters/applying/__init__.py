"""Makes a cluster match what `up --from` and `--topic` state. Every change is planned before the first is made."""
