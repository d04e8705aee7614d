"""Follows a trace, and records each period without service and each wait. `tracker` is the entry point."""
