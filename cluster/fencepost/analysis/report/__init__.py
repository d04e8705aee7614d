"""Run results and their formats: terminal, JSON, JUnit XML and HTML.

A result shows what was measured. These rules apply to every format:

1. A sentence restates a figure or an event (`harm`, `narration`, `story`).
2. What happened at the same time is drawn on one axis (`timeline`, `lanes`). Only an account says what a record waited
   for, and every format shows the same one (`accounts`, `account_text`).
3. Nothing is called unaffected or recovered. Its lane shows how long its records waited.
4. A run that lost records is never labelled only PASS.

For example, b2 leads orders-0 and is killed at 2.0 s, b3 is elected at 2.8 s, and a send that p1 called at 1.9 s is
acknowledged at 3.6 s. The result says "Sends of p1 waited up to 1.7 s." It draws the step, the 0.8 s without a leader
and p1's wait in three lanes. Its account divides the 1.7 s into b2's session and p1's backoff.

Import `junit` and `html.page` directly. They are not imported here, because many runs write no files.
"""

from fencepost.analysis.report.comparison import Difference, comparison_text, differences
from fencepost.analysis.report.result import (
    Anomaly,
    CheckOutcome,
    CheckResult,
    RecordStory,
    RunResult,
    TopicResult,
    Verdict,
    ViolationLocation,
    verdict_of,
)
from fencepost.analysis.report.story import build_story
from fencepost.analysis.report.terminal import terminal_text
from fencepost.analysis.report.unacknowledged import given_up
from fencepost.analysis.verdicts import EXIT_CODES

__all__ = [
    "EXIT_CODES",
    "Anomaly",
    "CheckOutcome",
    "CheckResult",
    "Difference",
    "RecordStory",
    "RunResult",
    "TopicResult",
    "Verdict",
    "ViolationLocation",
    "build_story",
    "comparison_text",
    "differences",
    "given_up",
    "terminal_text",
    "verdict_of",
]
