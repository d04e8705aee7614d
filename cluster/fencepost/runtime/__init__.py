"""The clock, disk and network of a node: real in `live`, simulated in `sim`. Neither imports the other."""
