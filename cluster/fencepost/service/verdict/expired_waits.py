"""Report the waits that a limit ended. The service might have lost a record if they had lasted longer."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.recording import Ending


def expired_waits(ending: Ending, verify: Verify) -> Iterator[str]:
    """Yield what happened in each such wait, with the setting that extends it."""
    if ending.undecided_s:
        yield (
            f"Writes were denied until the limit of {ending.undecided_s:.0f} s, and the service had not given up. "
            f"If it does so later, set {verify.setting_name('outage')} above that time."
        )
    if ending.unsettled_s:
        yield (
            f"The service had not moved on when the stall timeout of {ending.unsettled_s:.0f} s ended the wait, so a "
            f"restart may have replayed a record that it would skip. To wait longer, set "
            f"{verify.setting_name('stall-timeout')}."
        )
