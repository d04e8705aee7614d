"""Simulates each variant of a bundled scenario once, with its own seed, for all tests in this folder.

A test takes the `run_of` fixture and a parameter `name`. `conftest.py` puts the tests of one scenario next to each
other, so only the latest scenario's runs are kept, and only in memory.
"""

from functools import cache, lru_cache
from typing import NamedTuple

import pytest
from tests.course.real_state import run_with_real_states

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.course.moments import locate_moments
from fencepost.scenario import Plan, make_all_plans, read_document, run_in_simulation
from fencepost.scenario.library import known_scenario
from fencepost.scenario.run.output.capture import MessageStore, capture_run
from fencepost.scenario.run.phases.runner import Run
from fencepost.scenario.study.used_brokers import Rehearsals, used_brokers

INCIDENTS_WITH_MESSAGES = (
    "controller-with-new-disk",
    "degraded-disk",
    "deployment-rebalances",
    "expired-offsets",
    "late-end-txn",
    "rebalance-loop",
    "reordered-retries",
    "topic-recreated",
)
"""Capturing takes time, so it is limited to these, and to the lessons that draw messages."""


class BundledRun(NamedTuple):
    plan: Plan
    run: Run
    real_states: list
    """Those at the moments of a lesson."""
    messages: MessageStore | None

    @property
    def result(self):
        return self.run.result

    @property
    def trace(self):
        return self.run.trace

    def moments(self):
        return locate_moments(self.plan, self.trace)

    def conversation(self, *, finds_harm=False):
        """Return the events and messages. If the messages were not captured, this takes another run."""
        if self.messages is None:
            return capture_run(self.plan, self.result.seed, finds_harm=finds_harm)
        return Conversation(self.trace, self.messages, accounts=self.result.accounts if finds_harm else ())


def about(*names):
    """Run a test for each of these bundled scenarios."""
    return pytest.mark.parametrize("name", names)


@cache
def plans_of(name):
    """Return a scenario's plans by variant. That of the scenario as written is the first, and has the key None."""
    document = read_document(known_scenario(name).path.read_text(encoding="utf-8"))
    plans = make_all_plans(document, brokers=used_brokers(Rehearsals(document, [()], range(1, 2))))
    return {plan.variant: plan for plan in plans}


def shared_run(name, variant=None):
    runs = _runs_of(name)
    if variant not in runs:
        runs[variant] = _simulate(name, variant)
    return runs[variant]


@lru_cache(maxsize=1)
def _runs_of(name):
    return {}


def _simulate(name, variant):
    plan = plans_of(name)[variant]
    lesson = plans_of(name)[None].scenario.lesson if known_scenario(name).is_lesson else None
    draws_messages = lesson is not None and any(moment.messages for moment in lesson.moments_of(variant))
    has_diagram = name in INCIDENTS_WITH_MESSAGES and variant is None
    store = MessageStore() if draws_messages or has_diagram else None
    attach = None if store is None else store.attach
    if lesson is None:
        return BundledRun(plan, run_in_simulation(plan, plan.scenario.seed, "", on_simulation=attach), [], store)
    return BundledRun(plan, *run_with_real_states(lesson, plan, plan.scenario.seed, attach), store)
