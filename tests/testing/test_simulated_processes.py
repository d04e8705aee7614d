"""A program that `sim.client` starts by name behaves like a process, and no pass relies on a function's globals."""

import asyncio
import os
import sys
import uuid
import warnings
from contextlib import nullcontext
from importlib import import_module
from textwrap import dedent

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from tests.testing.small_producer import SMALL

from fencepost import CheckFailed, Inconclusive, PartialPass, simulated
from fencepost.testing.processes.assertions import may_assert


@pytest.fixture
def write(tmp_path, monkeypatch):
    """Write modules, such as `store__worker` for store/worker.py. One named `library` counts as installed."""
    installed = tmp_path / "site-packages"

    def write_modules(**sources):
        for name, source in sources.items():
            path = (installed if name == "library" else tmp_path) / f"{name.replace('__', '/')}.py"
            path.parent.mkdir(exist_ok=True)
            path.write_text(f"import asyncio, os, signal, sys\n{dedent(source)}")
        monkeypatch.syspath_prepend(tmp_path)
        monkeypatch.syspath_prepend(installed)

    yield write_modules
    for name in [name for name in sys.modules if name.partition(".")[0] in ("store", "sibling", "library")]:
        del sys.modules[name]


def run(test, brokers=1, **options):
    async def awaited(sim):
        await test(sim)

    simulated(brokers, {"orders": 1, "invoices": 1}, seeds=1, profile="fast", **SMALL, **options)(awaited)()


def start(sim, name="worker", main="store.worker:main", **options):
    return asyncio.create_task(sim.client(name, main, **options))


@pytest.mark.thorough
def test_each_process_has_its_own_modules_and_environment(write):
    worker = """
        import pickle
        from store import database

        class Row: pass

        async def main():
            for _ in range(2):
                await asyncio.sleep(1)
                import sibling
                sibling.seen.append(os.environ["STORE_NAME"])
                os.environ["STORE_NAME"] += "+"
            assert type(pickle.loads(pickle.dumps(Row()))) is Row
            database.rows.append(sibling.seen)
    """
    write(store__worker=worker, store__database="rows = []", sibling="seen = []")
    sibling, argv = import_module("sibling"), sys.argv

    async def test(sim):
        workers = [start(sim, name, env={"STORE_NAME": name}, shared=["store.database"]) for name in "ab"]
        await asyncio.sleep(1.5)
        assert import_module("sibling") is sibling and "STORE_NAME" not in os.environ
        await sim.kill("b", for_="1s")
        await asyncio.gather(*workers)

    run(test)
    assert import_module("store.database").rows == [["a", "a+"], ["b", "b+"]]
    assert sibling.seen == [] and sys.argv is argv
    assert "store.worker" not in sys.modules and "STORE_NAME" not in os.environ


@pytest.mark.thorough
@pytest.mark.parametrize(("fresh", "starts"), [([], [1, 2]), (["library"], [1, 1])])
def test_library_is_imported_once_unless_it_is_fresh_and_the_seed_replays(write, fresh, starts):
    worker = """
        import library, random
        ID = os.urandom(8), random.random()

        async def main(seen):
            library.starts += 1
            seen.append((library.starts, ID))
    """
    write(store__worker=worker, library="import random; starts = 0; os.urandom(8); random.random()")
    seen = []
    for _ in range(2):
        run(lambda sim: start(sim, args=[seen], fresh=fresh))
    assert seen == [(number, seen[0][1]) for number in starts]


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["store.worker", "store.worker:main"])
@pytest.mark.parametrize("call", ["asyncio.run", "asyncio.new_event_loop().run_until_complete"])
def test_program_may_run_the_loop_itself(write, capsys, name, call):
    worker = f"""
        async def work():
            await asyncio.sleep(1)
            raise KeyError

        def main():
            try:
                {call}(work())
            except KeyError:
                print({call}(asyncio.sleep(1, "retried")), sys.argv[1:])

        if __name__ == "__main__":
            sys.exit(main())
    """
    write(store__worker=worker)
    script = sys.modules["__main__"]
    run(lambda sim: start(sim, main=name))
    assert capsys.readouterr().out == "retried []\n"
    assert sys.modules["__main__"] is script


CRASHING = """
    async def end():
        {end}

    async def main(starts):
        starts.append(asyncio.get_running_loop().time())
        if len(starts) == 1:
            await asyncio.create_task(end())
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("end", "error"), [("raise KeyError", KeyError), ("sys.exit(3)", RuntimeError), ("os._exit(3)", RuntimeError)]
)
def test_crash_fails_the_test_unless_the_program_is_restarted(write, end, error):
    write(store__worker=CRASHING.format(end=end))
    with pytest.raises(error):
        run(lambda sim: start(sim, args=[[]]))
    starts = []
    run(lambda sim: start(sim, args=[starts], restart=True))
    assert starts == [starts[0], starts[0] + 1]


def test_clean_exit_is_restarted_only_on_request(write):
    write(store__worker=CRASHING.format(end="pass"))
    starts = {True: [], "always": []}

    async def test(sim):
        for number, restart in enumerate(starts):
            start(sim, f"worker-{number}", args=[starts[restart]], restart=restart)
        await asyncio.sleep(2.5)
        assert list(map(len, starts.values())) == [1, 3]

    run(test)


def test_restart_hides_no_failed_assertion(write):
    write(store__worker=CRASHING.format(end="assert False, 'billed twice'"))
    with pytest.raises(AssertionError, match="billed twice"):
        run(lambda sim: start(sim, args=[[]], restart=True))


@pytest.mark.thorough
@pytest.mark.parametrize("has_handler", [False, True])
def test_sigterm_runs_cleanup_only_with_a_handler(write, has_handler):
    worker = """
        async def main(has_handler, cleanups):
            if has_handler:
                asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, asyncio.current_task().cancel)
            try:
                await asyncio.Event().wait()
            finally:
                cleanups.append(1)
    """
    write(store__worker=worker)

    async def test(sim):
        cleanups = []
        worker = start(sim, args=[has_handler, cleanups], restart=True)
        await asyncio.sleep(1)
        await sim.stop("worker")
        await worker
        assert len(cleanups) == has_handler

    run(test)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("main", "options", "message"),
    [
        ("store/worker.py", {}, "name a module and its function"),
        ("store.workr:main", {}, "No module named"),
        ("store.workr", {}, "no such module"),
        ("store.worker:mian", {}, "Correct the name"),
        ("store.worker:app", {}, "store.worker:app.run"),
        ("store.worker:main", {"args": [1]}, "too many"),
        ("store.worker:main", {"args": {}}, "takes a list"),
        ("store.worker:main", {"env": {"PORT": 1}}, "Write a string"),
        ("store.worker:main", {"shared": ["store"]}, "would lose nothing"),
        ("store.worker:main", {"fresh": ["aiokafka"]}, "the simulator uses it"),
        (asyncio.sleep, {"env": {"PORT": "1"}}, "given by name"),
    ],
)
def test_invalid_program_is_rejected_and_not_restarted(write, main, options, message):
    write(store__worker="app = object()\nasync def main(): pass")
    with pytest.raises((ValueError, TypeError, ImportError), match=message):
        run(lambda sim: start(sim, main=main, restart=True, **options))


def test_localhost_reaches_a_broker_that_is_running():
    async def test(sim):
        await sim.kill("b1")
        await sim.wait("isr(orders-0).size == 2")  # aiokafka 0.12 fails to start if the metadata lists a dead broker
        async with AIOKafkaProducer(bootstrap_servers="localhost:9092", acks="all") as producer:
            await producer.send_and_wait("orders", b"tea")
        sim.check("acked == 1")

    run(test, brokers=3)


BUFFERING = """
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    BUFFER = []

    async def main(commits_early=True):
        options = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
        async with AIOKafkaConsumer("orders", **options) as orders, AIOKafkaProducer() as producer:
            while True:
                while BUFFER:
                    await producer.send_and_wait("invoices", b"tea", BUFFER.pop())
                    await orders.commit()
                BUFFER.append((await orders.getone()).key)
                if commits_early:
                    await orders.commit()
"""


@pytest.mark.thorough
def test_records_in_a_global_are_lost_by_name_and_inconclusive_in_a_function(write):
    def verify(main, **options):
        async def test(sim):
            async with AIOKafkaProducer() as shop:
                for key in (b"order-1", b"order-2"):
                    await shop.send_and_wait("orders", b"tea", key)
            start(sim, main=main, **options)
            await sim.verify(group="billing", input="orders", output="invoices", timeout="15s")

        run(test, faults=[{"kill": "worker", "for": "1s", "on": "commit 1 of worker"}])

    write(store__worker=BUFFERING)
    with pytest.raises(CheckFailed, match="1 record lost"):
        verify("store.worker:main")
    with pytest.raises(Inconclusive, match=r'(?s)only another one had read.*"store\.worker:main"'):
        verify(import_module("store.worker").main)
    with warnings.catch_warnings(action="error", category=PartialPass):
        verify(import_module("store.worker").main, args=[False])


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize("by_name", [False, True])
def test_global_that_hides_a_duplicate_from_an_assertion_is_inconclusive(write, by_name):
    worker = """
        from aiokafka import AIOKafkaConsumer

        SEEN = set()

        async def main(rows):
            options = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
            async with AIOKafkaConsumer("orders", max_poll_records=1, **options) as orders:
                async for order in orders:
                    if order.key not in SEEN:
                        SEEN.add(order.key)
                        rows.append(order.key)
                    await orders.commit()
    """

    async def test(sim):
        module, rows, keys = import_module("store.worker"), [], [b"1", b"2", b"3"]
        async with AIOKafkaProducer() as shop:
            for key in keys:
                await shop.send_and_wait("orders", b"tea", key)
        start(sim, main="store.worker:main" if by_name else module.main, args=[rows])
        await asyncio.sleep(30)
        assert rows == keys, "a duplicate"

    write(store__worker=worker)
    with pytest.raises(AssertionError, match="a duplicate" if by_name else "the test has no goal"):
        run(test, faults=[{"kill": "worker", "for": "1s", "on": "before-commit 2 of worker"}])


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize("commits_early", [False, True])
def test_fake_database_in_a_global_passes_unless_a_commit_precedes_the_work(write, commits_early):
    worker = """
        from aiokafka import AIOKafkaConsumer

        ROWS = []

        async def main(processed, commits_early):
            options = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
            async with AIOKafkaConsumer("orders", **options) as orders:
                while True:
                    for row in ROWS:
                        processed(row)
                    ROWS.append(await orders.getone())
                    if not commits_early:
                        processed(ROWS[-1])
                    await orders.commit()
    """

    async def test(sim):
        async with AIOKafkaProducer() as shop:
            for _ in range(2):
                await shop.send_and_wait("orders", b"tea")
        start(sim, main=import_module("store.worker").main, args=[sim.processed, commits_early])
        await sim.verify(group="billing", input="orders", timeout="30s")

    write(store__worker=worker)
    with pytest.raises(Inconclusive, match="only another one had read") if commits_early else nullcontext():
        run(test, faults=[{"kill": "worker", "for": "1s", "on": "commit 1 of worker"}])


@pytest.mark.thorough
@pytest.mark.parametrize("method", ["send", "commit_transaction"])
def test_mock_that_is_set_during_a_run_leaves_no_patch_behind(method):
    async def test(sim, patch=None):
        async with AIOKafkaProducer() as producer:
            await producer.send_and_wait("orders", b"tea")
        if patch:
            patch.setattr(AIOKafkaProducer, method, print)

    original = getattr(AIOKafkaProducer, method)
    with pytest.MonkeyPatch.context() as patch:
        faults = [{"slow": "app -> brokers", "latency": "5ms", "on": "send 1 of app"}]
        for _ in range(2):
            run(lambda sim: test(sim, patch), faults=faults)
    run(test)
    assert getattr(AIOKafkaProducer, method) is original


def test_time_based_uuids_do_not_depend_on_earlier_runs():
    kinds = [getattr(uuid, name) for name in ("uuid1", "uuid6", "uuid7") if hasattr(uuid, name)]
    seen = []

    async def test(sim):
        for _ in range(2):
            seen.append([kind() for kind in kinds])
            await asyncio.sleep(1)

    run(test)
    run(test)
    assert seen[:2] == seen[2:]


BILLING = """
    import json
    from collections import Counter
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    MEMORY, METRICS = {}, Counter()

    async def main(design, state=MEMORY):
        options = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
        topics = ["orders", "retries"] if design == "retries" else ["orders"]
        async with (
            AIOKafkaConsumer(*topics, session_timeout_ms=6000, **options) as orders,
            AIOKafkaProducer(value_serializer=lambda value: json.dumps(value).encode()) as producer,
        ):
            async for order in orders:
                METRICS["orders"] += 1
                if design == "retries" and order.topic == "orders":
                    await producer.send_and_wait("retries", {}, order.key)
                elif design != "deduplicates" or order.key not in state:
                    state[order.key] = 1
                    await producer.send_and_wait("invoices", {"count": len(state)}, order.key)
                await orders.commit({key: order.offset + 1 for key in orders.assignment() if key.topic == order.topic})

    class Billing:
        def __init__(self, design):
            self.design, self.state = design, {}

        async def run(self):
            await main(self.design, self.state)
"""

AFTER_COMMIT = {"for": "1s", "on": "commit 1 of worker"}
BEFORE_COMMIT = {"for": "1s", "on": "before-commit 1 of worker"}
FOR_GOOD = {"on": "before-commit 1 of worker"}
ONCE = {"guarantee": "exactly-once"}
TOTAL = {"totals": {"output": "count"}}
PASSES, SKIPS, COMPARES, HAS_NO_NAME = "", "did not repeat its work", "compares values", "has no name to import"


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize(
    ("design", "state", "moment", "goal", "doubt"),
    [
        ("deduplicates", "global", BEFORE_COMMIT, ONCE, SKIPS),
        ("deduplicates", "global", FOR_GOOD, ONCE, SKIPS),
        ("deduplicates", "object", BEFORE_COMMIT, ONCE, HAS_NO_NAME),
        ("deduplicates", "closure", BEFORE_COMMIT, ONCE, HAS_NO_NAME),
        ("deduplicates", "fixture", BEFORE_COMMIT, ONCE, SKIPS),
        ("deduplicates", "named", BEFORE_COMMIT, ONCE, PASSES),
        ("deduplicates", "global", BEFORE_COMMIT, {}, PASSES),
        ("deduplicates", "object", AFTER_COMMIT, ONCE, PASSES),
        ("counts", "global", AFTER_COMMIT, TOTAL, COMPARES),
        ("counts", "object", AFTER_COMMIT, TOTAL, HAS_NO_NAME),
        ("counts", "fixture", AFTER_COMMIT, TOTAL, COMPARES),
        ("counts", "named", AFTER_COMMIT, TOTAL, PASSES),
        ("counts", "object", None, TOTAL, PASSES),
        ("retries", "closure", AFTER_COMMIT, {}, PASSES),
    ],
)
@pytest.mark.extended_except("global|object|closure")
def test_pass_is_inconclusive_only_if_memory_can_have_mattered(write, *, design, state, moment, goal, doubt):
    write(store__worker=BILLING)
    module, runs = import_module("store.worker"), []
    topics, faults = {"orders": 1, "retries": 1, "invoices": 1}, moment and [{"kill": "worker", **moment}]

    @simulated(1, topics, seeds=1, profile="fast", faults=faults, **SMALL)
    async def test(sim, database):
        runs.append(sim.seed)
        main, args = {
            "global": (module.main, [design]),
            "fixture": (module.main, [design, database]),
            "named": ("store.worker:main", [design, database]),
            "object": (module.Billing(design).run, []),
            "closure": (lambda: module.main(design), []),
        }[state]
        async with AIOKafkaProducer() as shop:
            for number in range(3):
                await shop.send_and_wait("orders", b"tea", b"order-%d" % number)
        start(sim, main=main, args=args)
        await asyncio.sleep(15)
        if moment is FOR_GOOD:
            start(sim, "other", main, args=args)
        await sim.verify(group="billing", input="orders", output="invoices", timeout="30s", **goal)

    with pytest.raises(Inconclusive, match=doubt) if doubt else nullcontext():
        test(database={})
    assert runs == [1]


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
def test_function_never_runs_without_an_assignment_of_the_test(write, tmp_path):
    real = tmp_path / "shop.db"
    opens_database = f"""
    DATABASE = {str(real)!r}

    async def run():
        open(DATABASE, "a").close()
        await main("deduplicates")
    """
    write(store__worker=BILLING + opens_database)
    module = import_module("store.worker")

    async def test(sim):
        module.DATABASE = os.devnull
        await sim.feed("orders", [("order-1", "tea"), ("order-2", "tea")])
        start(sim, main=module.run)
        await sim.verify(group="billing", input="orders", output="invoices", **ONCE)

    with pytest.raises(Inconclusive, match="none of the test's plain assignments") as doubt:
        run(test, faults=[{"kill": "worker", **BEFORE_COMMIT}])
    assert 'sim.client("worker", "store.worker:run")' in str(doubt.value)
    assert not real.exists()


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
def test_total_that_two_instances_share_is_inconclusive(write):
    write(store__worker=BILLING)

    @simulated(1, {"orders": 2, "invoices": 1}, seeds=1, profile="fast", **SMALL)
    async def test(sim):
        for name in "worker", "other":
            start(sim, name, import_module("store.worker").main, args=["counts"])
        await asyncio.sleep(15)
        async with AIOKafkaProducer() as shop:
            for partition in 0, 1:
                await shop.send_and_wait("orders", b"tea", b"order-%d" % partition, partition)
                await asyncio.sleep(1)
        await sim.verify(group="billing", input="orders", output="invoices", **TOTAL)

    with pytest.raises(Inconclusive, match=r'sim\.client\("worker", "store\.worker:main"\)'):
        test()


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize("assertion", ["no-lost-acks", "acked == 3", "reads back", "asserts"])
def test_restarted_producer_passes_if_only_the_brokers_are_checked(write, assertion):
    shop = """
        from aiokafka import AIOKafkaProducer

        UNSENT = [b"1", b"2", b"3"]

        async def main():
            async with AIOKafkaProducer() as producer:
                while UNSENT:
                    await producer.send_and_wait("orders", UNSENT.pop())
                    await asyncio.sleep(2)
    """

    async def test(sim):
        start(sim, main=import_module("store.worker").main)
        await asyncio.sleep(1)
        await sim.kill("worker", for_="1s")
        await asyncio.sleep(10)
        sim.check("no-lost-acks")
        await conclude(sim)

    async def check(sim):
        sim.check(assertion)

    async def read_back(sim):
        async with AIOKafkaConsumer("orders", auto_offset_reset="earliest") as orders:
            await orders.getone()

    async def require_all_sent(sim):
        assert not import_module("store.worker").UNSENT

    conclude = {"reads back": read_back, "asserts": require_all_sent}.get(assertion, check)
    write(store__worker=shop)
    with nullcontext() if assertion == "no-lost-acks" else pytest.raises(Inconclusive, match="has no goal"):
        run(test)


def require_three_orders():
    assert import_module("store.worker").METRICS["orders"] == 3


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize("asserts", [False, True])
def test_restarted_function_without_a_goal_passes_unless_the_test_asserts(write, asserts):
    worker = """
        from collections import Counter
        from aiokafka import AIOKafkaConsumer

        METRICS = Counter()

        async def main(processed):
            options = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "session_timeout_ms": 6000}
            async with AIOKafkaConsumer("orders", group_id="billing", **options) as orders:
                async for order in orders:
                    assert order.value
                    METRICS["orders"] += 1
                    processed(order, group="billing")
                    await orders.commit()
    """
    write(store__worker=worker)
    program, conclude = import_module("store.worker"), require_three_orders if asserts else str

    async def test(sim):
        start(sim, main=program.main, args=[sim.processed])
        async with AIOKafkaProducer() as shop:
            for number in range(3):
                await shop.send_and_wait("orders", b"tea")
                await asyncio.sleep(15)
                if number == 0:
                    await sim.kill("worker", for_="1s")
        sim.check("worked-at-least-once")
        conclude()

    with pytest.raises(Inconclusive, match="has no goal") if asserts else nullcontext():
        run(test)


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
def test_memory_that_hides_the_duplicate_of_an_earlier_stage_is_inconclusive(write):
    write(store__worker=BILLING.replace('else ["orders"]', 'else ["retries"]'))
    billing = import_module("store.worker").Billing("deduplicates")

    @simulated(1, {"orders": 1, "retries": 1, "invoices": 1}, seeds=1, profile="fast", **SMALL)
    async def test(sim):
        start(sim, main=billing.run)
        options = {"group_id": "router", "auto_offset_reset": "earliest"}
        async with AIOKafkaProducer() as router, AIOKafkaConsumer("orders", **options) as orders:
            await router.send_and_wait("orders", b"tea", b"order-1")
            order = await orders.getone()
            await router.send_and_wait("retries", order.value, order.key)
            await asyncio.sleep(15)
            await sim.kill("worker", for_="1s")
            await router.send_and_wait("retries", order.value, order.key)
            await asyncio.sleep(15)
        await sim.verify(group="router", input="orders", output="invoices", timeout="30s", **ONCE)

    with pytest.raises(Inconclusive, match=HAS_NO_NAME):
        test()


def test_program_continues_after_it_has_stopped_its_own_loop(write, capsys):
    worker = """
        def main():
            loop = asyncio.new_event_loop()
            began_s = loop.time()
            loop.call_later(3, loop.stop)
            loop.run_forever()
            print(round(loop.time() - began_s))
    """
    write(store__worker=worker)
    run(start)
    assert capsys.readouterr().out == "3\n"


def fails_without_orders():
    raise LookupError


class Checks:
    def calls_a_method(self):
        self.compare()

    def compare(self):
        assert self

    def calls_the_program(self):
        fails_without_orders()


def test_assertion_is_found_in_methods_modules_and_fixtures_but_not_in_the_program():
    module, fixtures, program = (
        sys.modules[__name__],
        {"check": require_three_orders},
        f"{__name__}:fails_without_orders",
    )
    assert may_assert(Checks.calls_a_method, ())
    assert may_assert(lambda: module.require_three_orders(), ())  # noqa: PLW0108
    assert may_assert(lambda: fixtures["check"](), ())  # noqa: PLW0108
    assert may_assert(lambda: pytest.fail("no orders"), ())
    assert may_assert(Checks.calls_the_program, ())
    assert not may_assert(Checks.calls_the_program, [program])
    assert may_assert(dedent, ())
