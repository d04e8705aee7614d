"""Client requests that a broker passes on to the active controller."""
