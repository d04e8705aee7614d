"""single-value-per-offset: clients never see two different records at one offset.

This is Jepsen's "inconsistent offsets". It fails whenever acknowledged or consumed records are lost and their offsets
are reused.
"""

from __future__ import annotations

from fencepost.analysis.invariants.client_invariant import ClientInvariant
from fencepost.analysis.invariants.subjects import ACKNOWLEDGED


class SingleValuePerOffset(ClientInvariant):
    """Acknowledgements and consumers agree on the value at every offset."""

    name = "single-value-per-offset"
    subject = ACKNOWLEDGED
    anomalies = ("inconsistent-offsets",)
