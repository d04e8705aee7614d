"""Goals and checks fail applications with the mistakes of public bug reports, and pass them once they are fixed."""

import pytest
from tests.testing.reported_bugs import APPLICATIONS, Shop

from fencepost import CheckFailed, Inconclusive, simulated

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
CHECKS = {"lost": "worked-at-least-once", "repeated": "worked-at-most-once", "reordered": "per-key-order"}
GUARANTEES = {"lost": {}, "repeated": {"guarantee": "exactly-once"}, "reordered": {"ordered": True}}
GOALS = {"goal by output": {"output": "invoices", "id": "value"}, "goal by reports": {}}


def verdicts(name, is_fixed, seed):
    """Return the exception of each way to test an application, or None if it passed."""
    run, harm, partitions = APPLICATIONS[name]
    errors = dict.fromkeys([*GOALS, "check"])

    @simulated(1, {"orders": partitions, "invoices": 1}, profile="fast", config=CONFIG, limit="1m")
    async def test(sim):
        shop = Shop(sim, partitions, is_fixed)
        await run(shop)
        assert (harm in shop.harms()) != is_fixed, shop.billed
        for way, keys in GOALS.items():
            try:
                await sim.verify(group="billing", input="orders", timeout="100ms", **keys, **GUARANTEES[harm])
            except (CheckFailed, Inconclusive) as error:
                errors[way] = error
        sim.check(CHECKS[harm])

    try:
        test(fencepost_seed=seed)
    except (CheckFailed, Inconclusive) as error:
        errors["check"] = error
    return errors


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize("name", APPLICATIONS)
@pytest.mark.extended_except("slow_worker|last_offset|flush")
def test_application_fails_until_it_is_fixed(name):
    for way, error in verdicts(name, is_fixed=False, seed=1).items():
        assert isinstance(error, CheckFailed), f"{way}: {error}"
    for way, error in verdicts(name, is_fixed=True, seed=1).items():
        assert error is None, f"{way}: {error}"
