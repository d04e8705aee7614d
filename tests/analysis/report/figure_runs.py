"""Runs a small scenario for its figures."""

from tests.pinned.agreement import assert_outputs_agree

from fencepost.scenario import make_plan, read_document, run_in_simulation


def run(text, *overrides):
    done = run_in_simulation(make_plan(read_document(text), None, overrides), 1, "")
    assert_outputs_agree(done.result)
    return done
