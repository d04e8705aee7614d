"""`fencepost run --why`: finds the causes of a run's harm by repeating the run with one change at a time."""
