"""The parts of `fencepost top`. Only `terminal` imports Rich, so that lessons can draw logs without it."""
