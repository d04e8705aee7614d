"""Below saturation, random arrivals wait as long as queueing theory says."""

import asyncio
from math import factorial
from random import Random
from statistics import fmean

import pytest

from fencepost.base.capacity import CapacityRule
from fencepost.runtime.sim.simulation import run_simulation
from fencepost.server.broker.capacity.handler_pool import HandlerPool

pytestmark = pytest.mark.thorough

COST_S = 0.01


def measure(handlers, utilization, rule):
    """Return the mean queue time and the busy share for Poisson arrivals, whose sizes are exponential around 10 KB."""

    async def main(_simulation):
        rng, pool, loop = Random(1), HandlerPool(lambda: handlers, 500), asyncio.get_running_loop()
        pool.set_cost(rule)
        began_s = loop.time()
        for _ in range(40_000):
            await asyncio.sleep(rng.expovariate(utilization * handlers / COST_S))
            pool.submit("p1", "Produce", round(rng.expovariate(1 / 10_000)))
        times = pool.take_queue_us()["Produce"].flattened()
        return fmean(times[::2], times[1::2]) / 1e6, pool.take_busy_s(loop.time()) / handlers / (loop.time() - began_s)

    return run_simulation(main, 1, is_hashing=False).value


@pytest.mark.extended_except(r"0\.8")
@pytest.mark.parametrize("utilization", [0.3, 0.5, 0.8])
def test_one_handler_with_a_fixed_cost_matches_pollaczek_khinchine(utilization):
    queue_s, busy = measure(1, utilization, CapacityRule(request_time_us=10_000))
    assert queue_s == pytest.approx(COST_S * utilization / (2 * (1 - utilization)), rel=0.08)
    assert busy == pytest.approx(utilization, rel=0.02)


@pytest.mark.extended_except("3")
@pytest.mark.parametrize("handlers", [1, 3])
def test_handlers_with_a_cost_per_byte_match_erlang_c(handlers):
    utilization = 0.6
    load = utilization * handlers
    all_busy = load**handlers / factorial(handlers) / (1 - utilization)
    must_wait = all_busy / (all_busy + sum(load**count / factorial(count) for count in range(handlers)))
    queue_s, _ = measure(handlers, utilization, CapacityRule(handler_rate=1e6))
    assert queue_s == pytest.approx(must_wait * COST_S / (handlers - load), rel=0.08)
