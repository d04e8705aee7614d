"""The playground: a simulated cluster that keeps running while the user acts on it."""
