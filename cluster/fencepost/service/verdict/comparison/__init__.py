"""Match outputs to inputs, and count them against the contract. `assessment` is the entry point."""
