"""`fencepost.run` and `fencepost.sweep`, for scripts and notebooks."""
