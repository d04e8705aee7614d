"""Estimate how long schedules take if they pass. Missing output adds the waits in `service/running/pace.py`."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.scenario.language.document import Document
from fencepost.service.result import ServiceResult
from fencepost.service.suite.schedules import SERVICE, delay_s

_OTHER_WAITS_S = 8.0
"""The measured mean of the rest: the cluster's start, steps that wait for an event, the last inputs and the report."""


def suite_duration_s(scenarios: Sequence[Document], baseline: ServiceResult, jobs: int) -> float:
    """Return the time that bound schedules need on `jobs` clusters."""
    durations_s = [_duration_s(scenario, baseline) for scenario in scenarios]
    return max([sum(durations_s) / jobs, *durations_s])


def _duration_s(scenario: Document, baseline: ServiceResult) -> float:
    steps, profile = scenario["steps"], baseline.profile
    rejoin_s = max(profile.start_s, profile.session_timeout_s)
    skips_session = scenario["clients"][SERVICE]["verify"].get("remove-killed-members")
    first_output_s = min(baseline.output_times_s, default=profile.start_s)  # it includes the `setup` command
    return (
        _OTHER_WAITS_S
        + first_output_s
        + profile.commit_interval_s
        + profile.output_delay_s
        + sum(map(delay_s, steps))
        + profile.start_s * _signals(steps, "stop", "restart")
        + (profile.start_s if skips_session else rejoin_s) * _signals(steps, "kill")
        + rejoin_s * _signals(steps, "pause")
    )


def _signals(steps: Sequence[Document], *verbs: str) -> int:
    return sum(step.get(verb) in (SERVICE, f"{SERVICE}-1") for step in steps for verb in verbs)
