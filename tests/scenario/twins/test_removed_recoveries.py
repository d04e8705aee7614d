"""A bundled scenario or an example of the manual stops passing its check of a recovery if nothing can recover.

Every node is isolated right after the step from which the check counts. That leaves the cluster's last state in place,
so a check that accepts an old value would still pass.
"""

import re
from dataclasses import replace

import pytest
from tests.doubles.manual import DOCS, blocks

from fencepost.analysis.cluster.steps import Steps
from fencepost.scenario import make_all_plans, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.library import known_scenarios

pytestmark = pytest.mark.thorough

OTHER_RECOVERIES = ("recovers", "fast-writes", "goes-on", "decided-in-the-end")
"""The IDs of the checks that state a recovery with `always` or `sometimes`."""

NEED_NO_FAULT = {"majority-commits", "isr-or-majority", "available-at-any-price"}
"""Their conditions become true without a recovery, so they are isolated from the start."""


def examples():
    """Yield the text of every scenario. A page may continue one in its next blocks."""
    for known in known_scenarios():
        yield known.name, known.path.read_text()
    for page in (DOCS.parent / "README.md", *sorted(DOCS.rglob("*.md"))):
        for number, text in enumerate("".join(blocks(page, "yaml")).split("lab: v")[1:]):
            yield f"{page.stem}-{number}", f"lab: v{text}"


def is_about_recovery(check):
    return check.kind == "eventually" or (check.expression is not None and check.id in OTHER_RECOVERIES)


def recoveries(text):
    """Return each check of a recovery, with the first variant that expects it to hold."""
    found = {}
    document = read_document(text)
    solution = document.get("lesson", {}).get("exercise", {}).get("solution", {})
    for plan in make_all_plans(patched(document, solution)):
        for check in plan.checks:
            if is_about_recovery(check) and check.expected == "holds":
                found.setdefault(check.id, (plan, check))
    return found.values()


def without_recovery(name, plan, check):
    counts_from = [moment.step for moment in check.moments] or [step.id for step in plan.steps]
    trigger = {"after": counts_from[0]} if counts_from and name not in NEED_NO_FAULT else {"at": "0s"}
    consumers = [client for client, job in plan.clients.items() if not job.writes]
    is_about_lag = "lag" in check.statement  # it grows only while producers can write
    isolation = {"id": "no-recovery", **trigger, "isolate": consumers if is_about_lag else "nodes"}
    document = {key: value for key, value in plan.document.items() if key not in ("variants", "lesson", "incident")}
    return replace(make_plan(document | {"steps": [*document.get("steps", ()), isolation]}), checks=(check,))


TEXTS = {
    name: text for name, text in examples() if re.search(rf"eventually:|id: ({'|'.join(OTHER_RECOVERIES)}),", text)
}


@pytest.mark.extended_except(  # one example for each form of condition, and the manual's
    r"\[(standard-cluster|batching|high-watermark|acks-1-loses|isr-of-one|retry-storm|commit-before-or-after"
    r"|max-poll-eviction|last-stable-offset|no-split-brain|crash-is-not-power-loss|rejected-vote|figure-8"
    r"|isr-or-majority|controller-with-new-disk|retries-outlast-stall|tutorial-0|operations-\d)\]"
)
@pytest.mark.parametrize("name", TEXTS)
def test_check_stops_passing_without_the_recovery(name):
    for plan, check in recoveries(TEXTS[name]):
        isolated = without_recovery(name, plan, check)
        # Clients wait for good, so only the check may extend the run.
        run = run_in_simulation(isolated, plan.scenario.seed, "", is_hashing=False, measures_waits=False, narrated=())
        result = run.result.checks[0]
        assert Steps.of(run.trace).times_fired("no-recovery") == 1
        assert result.outcome != "holds", result
