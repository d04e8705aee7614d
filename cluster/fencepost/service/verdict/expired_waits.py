"""Name what a run did not try, because a limit ended a wait."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.recording import Ending


def expired_waits(ending: Ending, verify: Verify) -> Iterator[str]:
    """Yield what each such wait left out, with the setting that extends it. The texts follow `Not checked:`."""
    if ending.undecided_s:
        yield (
            f"what the service does if writes stay denied beyond the limit of {ending.undecided_s:.0f} s. "
            f"If it retries for longer and then gives up, set {verify.setting_name('outage')} above that time."
        )
    if ending.unsettled_s:
        yield (
            f"what the service does after a pause of more than {ending.unsettled_s:.0f} s, when it was restarted. "
            f"To wait longer, set {verify.setting_name('stall-timeout')}."
        )
