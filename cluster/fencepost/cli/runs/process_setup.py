"""Prepares the process of a command that runs scenarios."""

from __future__ import annotations


def prepare() -> None:
    """Silence client logs and make SIGTERM clean up."""
    from fencepost.runtime.worker import silence_clients
    from fencepost.runtime.worker_processes import handle_sigterm

    silence_clients()
    handle_sigterm()
