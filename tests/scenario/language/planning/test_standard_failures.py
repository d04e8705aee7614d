"""`failures` becomes ordinary variants: their targets, steps, times and checks."""

import pytest

from fencepost.scenario import ScenarioError, make_all_plans, make_plan, read_document, standard_failures
from fencepost.scenario.language.document import patched
from fencepost.scenario.language.keys.failures import KINDS
from fencepost.scenario.language.planning.broker_targets import every_broker
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.library import known_scenario
from fencepost.scenario.study.cases import choose_failures
from fencepost.scenario.study.variations import parse_variation

EXAMPLE = read_document(known_scenario("game-day").path.read_text())
WITHOUT_RACKS = {
    "cluster": {"brokers": 3, "controllers": 3},
    "clients": {"shop": {"rack": None}, "worker": {"rack": None}},
}


def example(**patch):
    return patched(EXAMPLE, patch)


AIMED = ("-at-work", "-unanswered", "-in-transaction")


def names(document, kind="", overrides=(), *, aimed=False):
    cases = standard_failures(document, overrides).cases
    return [case.name for case in cases if case.name.startswith(kind) and case.name.endswith(AIMED) == aimed]


def chosen_failures(*arguments):
    return choose_failures(*arguments, find_brokers=lambda *_: every_broker)


def step_of(document, variant, step="failure", overrides=()):
    return next(own for own in make_plan(document, variant, overrides).document["steps"] if own["id"] == step)


def problem_of(document, variant=None):
    with pytest.raises(ScenarioError) as raised:
        make_plan(document, variant)
    return str(raised.value)


@pytest.mark.thorough
def test_every_kind_has_valid_cases_named_after_it_without_optional_steps():
    cases = standard_failures(EXAMPLE).cases
    baseline, *plans = make_all_plans(EXAMPLE)
    assert list(dict.fromkeys(case.kind for case in cases)) == [name for name in KINDS if KINDS[name].is_in_all]
    assert [plan.variant for plan in plans] == [case.name for case in cases if case.name.startswith(case.kind)]
    assert not any(step.is_optional for plan in plans for step in plan.steps)
    assert baseline.steps == ()


@pytest.mark.parametrize(
    ("kind", "session_ms", "is_aimed"),
    [
        ("consumer-pause", 7000, True),
        ("consumer-pause", 9000, False),
        ("consumer-crash", 7000, False),
        ("client-cut", 12000, True),
        ("client-cut", 10000, False),
    ],
)
def test_silence_just_below_a_session_begins_with_a_heartbeat(kind, session_ms, is_aimed):
    document = example(failures=[kind], clients={"worker": {"config": {"session.timeout.ms": session_ms}}})
    first = standard_failures(document).cases[0].patch["steps"]["failure"]
    assert (first.get("after") == "heartbeat-due.end") == is_aimed


@pytest.mark.parametrize(
    ("target", "step"),
    [
        ("b3", {"kill": "b3"}),
        ("b3-if-running", {"kill": "b3", "optional": True}),
        ("leader-orders-4", {"kill": "leader(orders-4)"}),
        ("follower-orders-0", {"kill": "one(followers(orders-0))"}),
        ("coordinator-billing", {"kill": "coordinator(group:billing)"}),
    ],
)
def test_name_of_a_case_is_enough_to_plan_it(target, step):
    assert step_of(EXAMPLE, f"broker-crash-{target}") == {"id": "failure", "at": "2s", **step}


@pytest.mark.parametrize("target", ["b4", "leader-orders-6", "coordinator-shop", "active-controller"])
def test_case_of_a_target_that_the_scenario_lacks_is_unknown(target):
    assert "unknown variant" in problem_of(EXAMPLE, f"broker-crash-{target}")


def test_every_member_is_a_target_if_only_one_gets_records():
    document = example(clients={"shop": {"partition": 4}})
    assert names(document, "consumer-crash") == [f"consumer-crash-worker-{number}" for number in (1, 2, 3)]
    assert names(EXAMPLE, "consumer-crash") == ["consumer-crash-worker-1"]


def test_only_weak_acks_add_lagging_crashes_which_judge_no_waits():
    assert not [name for name in names(EXAMPLE) if name.endswith("-lagging")]
    lagging = [name for name in names(EXAMPLE, overrides=("acks=1",)) if name.endswith("-lagging")]
    assert lagging == [f"{name}-lagging" for name in names(EXAMPLE, ("broker-crash", "zone-crash"))]
    plan = make_plan(EXAMPLE, lagging[0], ("acks=1",))
    assert [step.verb for step in plan.steps] == ["hold", "kill"]
    assert [check.id for check in plan.checks] == ["durable"]


def test_sweep_of_acks_has_the_lagging_cases_for_every_value():
    chosen = chosen_failures(example(failures=["zone-crash"]), None, (), ["sim"], [parse_variation("acks=all,1")])
    assert "zone-crash-a-lagging" in [plan.variant for plan in chosen.plans]


def test_sweep_whose_value_needs_a_further_case_is_rejected():
    with pytest.raises(ScenarioError, match="a further case, consumer-crash-worker-2"):
        chosen_failures(
            example(failures=["consumer-crash"]), None, (), ["sim"], [parse_variation("worker/instances=3,9")]
        )


def test_zone_keeps_one_instance_only_of_a_client_that_has_none_elsewhere():
    document = example(clients={"shop": {"rack": "a"}})
    assert step_of(document, "zone-crash-a")["kill"] == ["b1", "c1", "shop-2", "shop-3", "worker-1"]
    assert "holds every instance of shop" in make_plan(document, "zone-crash-a").warnings[0]
    assert step_of(EXAMPLE, "zone-silent-a", "lost-clients")["kill"] == ["shop-1", "worker-1"]
    assert make_plan(EXAMPLE, "zone-crash-a").warnings == ()


def test_kind_that_does_not_apply_is_left_out_of_all_but_rejected_in_a_list():
    assert list(standard_failures(example(**WITHOUT_RACKS)).left_out) == ["zone-crash", "zone-silent"]
    assert "zone-crash does not apply: no broker has a rack" in problem_of(
        example(**WITHOUT_RACKS, failures=["zone-crash"])
    )


def test_kind_that_a_backend_lacks_is_left_out_of_all():
    assert chosen_failures(EXAMPLE, None, (), ["kafka"]).left_out == {"slow-disk": "not available on kafka"}


def test_case_whose_moment_kafka_does_not_show_is_left_out_there():
    document = example(clients={"shop": {"library": "librdkafka"}}, failures=["broker-crash"])
    assert chosen_failures(document, None, (), ["sim"]).left_out == {}
    chosen = chosen_failures(document, None, (), ["kafka"])
    assert list(chosen.left_out) == names(document, aimed=True) != []
    assert [plan.variant for plan in chosen.plans] == names(document)


@pytest.mark.parametrize(
    ("patch", "problem"),
    [
        ({"failures": ["broker-crush"]}, "did you mean broker-crash?"),
        ({"failures": []}, "write all, or a list"),
        ({"failures": True}, "write all, or a list"),
        ({"failures": {"broker-pause": {"for": "0s"}}}, "failures/broker-pause/for: must be from 1ms to 10m"),
        ({"steps": [{"id": "failure", "at": "1s", "kill": "b1"}]}, "steps/failure: `failures` uses this ID"),
        ({"variants": {"broker-restart": {"patch": {"seed": 2}}}}, "a standard failure has this name"),
        ({"clients": {"shop": {"count": 4}}}, "clients/shop: its count ends before the failures begin"),
        ({"clients": {"app": {"run": ["true"]}}}, "use fencepost test"),
    ],
)
def test_mistake_is_rejected_with_its_remedy(patch, problem):
    assert problem in problem_of(example(**patch))


@pytest.mark.parametrize(
    ("window", "is_covered"),
    [(["0s", "3s"], False), (["40s", "end"], False), (["1s", "end"], True), (["0s", "60s"], True)],
)
def test_fixed_window_must_cover_the_failure(window, is_covered):
    document = example(expect=[{"id": "fast", "always": "delay(shop) < 5s", "between": window}])
    if is_covered:
        assert names(document) == names(EXAMPLE)
    else:
        assert "expect/fast: its scope does not cover" in problem_of(document)


@pytest.mark.parametrize(
    ("case", "until", "expected"),
    [
        ("consumer-crash-worker-1", "36s", "36s"),
        ("consumer-crash-worker-1-at-work", "36s", "failure + 16s"),
        ("consumer-crash-worker-1-at-work", "90s", "90s"),
        ("client-cut", "36s", "failure + 16s"),
    ],
)
def test_fixed_window_follows_a_failure_that_may_wait_beyond_it(case, until, expected):
    document = example(
        failures={"kinds": ["consumer-crash", "client-cut"], "at": "20s"},
        clients={"worker": {"config": {"session.timeout.ms": 12000}}},
        expect=[{"always": "delay(shop) < 5s", "between": ["1s", until]}],
    )
    assert make_plan(document, case).document["expect"][-1]["between"] == ["1s", expected]


def test_baseline_omits_a_check_on_the_failure():
    document = example(expect=[{"always": "delay(shop) < 5s", "between": ["failure", "failure + 90s"]}])
    assert make_plan(document).checks == ()


@pytest.mark.parametrize(
    ("clients", "expected"),
    [
        ({"worker": {"work": None}}, []),
        ({}, ["consumer-crash-worker-1-at-work"]),
        ({"worker": {"work": None, "library": "librdkafka"}}, []),
        (
            {"worker": {"work": None, "commit": "before"}},
            ["zone-crash-a-worker-1-at-work", "consumer-crash-worker-1-at-work"],
        ),
        (
            {"shop": {"library": "librdkafka"}, "worker": None},
            ["broker-crash-leader-orders-0-shop-unanswered", "zone-crash-a-shop-2-unanswered"],
        ),
        ({"shop": {"library": "librdkafka", "acks": 1}, "worker": None}, []),
        (
            {"shop": {"transactional-id": "t", "transaction": "1s"}, "worker": None},
            [
                "broker-crash-leader-orders-0-shop-in-transaction",
                "broker-crash-txn-coordinator-shop-in-transaction",
                "zone-crash-a-shop-1-in-transaction",
            ],
        ),
    ],
)
def test_only_a_design_with_a_dangerous_window_has_cases_that_wait_for_it(clients, expected):
    assert (
        names(example(clients=clients, expect=[]), ("broker-crash", "zone-crash-a", "consumer-crash"), aimed=True)
        == expected
    )


@pytest.mark.parametrize(
    ("topic", "default", "is_replicated"),
    [({"replication-factor": 3}, 1, True), ({}, 3, True), ({"replication-factor": 1}, 3, False), ({}, 1, False)],
)
def test_topic_that_a_step_creates_has_the_cases_of_its_replication_factor(topic, default, is_replicated):
    def cases(**writer):
        document = example(
            cluster={"config": {"default.replication.factor": default}},
            steps=[{"at": "0s", "create-topic": {"topic": "audit", **topic}}],
            clients={"shop": {"produce": "audit", "starts": "1s", **writer}, "worker": None},
            expect=[],
            failures=["broker-crash"],
        )
        return [case.name for case in standard_failures(document).cases]

    assert ("broker-crash-b1-lagging" in cases(acks=1)) == is_replicated
    assert any(name.endswith("-unanswered") for name in cases(library="librdkafka")) == is_replicated


def test_rack_of_a_client_that_has_no_node_is_named():
    assert "Rack x of shop has no node." in make_plan(example(clients={"shop": {"rack": "x"}}), "zone-crash-a").warnings
    without_racks = example(cluster=WITHOUT_RACKS["cluster"])
    assert standard_failures(without_racks).left_out["zone-crash"].endswith("although a client is in a, b and c")


def test_failures_without_a_value_is_rejected():
    assert "failures: it has no value" in problem_of(read_document("{lab: v2, name: empty, failures: }"))


def test_failure_waits_until_a_share_group_has_its_assignment():
    worker = {"group": None, "committed": None, "share-group": "billing"}
    assert step_of(example(clients={"worker": worker}, expect=[]), "controller-crash")["at"] == "7s"


def test_failure_waits_for_a_new_group_to_join_and_commit():
    assert step_of(example(clients={"worker": {"committed": None}}), "controller-crash")["at"] == "13s"


@pytest.mark.parametrize("override", ["failures/broker-pause/for=20s", "steps/failure/for=20s"])
@pytest.mark.parametrize("failures", ["all", ["broker-pause"]])
def test_override_changes_the_number_of_a_kind(failures, override):
    step = step_of(example(failures=failures), "broker-pause-leader-orders-0", overrides=(override,))
    assert step["for"] == "20s"


def test_own_steps_happen_in_every_case_and_own_variants_follow_the_cases():
    steps = [{"id": "late", "at": "40s", "restart": "b2"}, {"id": "then", "after": "failure + 1s", "restart": "b3"}]
    document = example(failures=["controller-crash"], steps=steps, variants={"weak": {"patch": {"seed": 2}}})
    plans = make_all_plans(document)
    assert [(plan.variant, [step.id for step in plan.steps]) for plan in plans] == [
        (None, ["late"]),
        ("controller-crash", ["late", "then", "failure"]),
        ("weak", ["late"]),
    ]
    assert [plan.warnings for plan in plans[1:]] == [(), ("a run without the step failure leaves out then",)]


@pytest.mark.parametrize("variant", [None, "deploy-worker"])
def test_saved_scenario_has_the_steps_in_place_of_the_key(variant):
    plan = make_plan(EXAMPLE, variant)
    saved = resolved_document(plan, 2)
    assert "failures" not in saved and make_plan(saved).steps == plan.steps


def test_baseline_document_gets_the_cases_of_a_later_change():
    changed = patched(make_plan(EXAMPLE).document, {"failures": ["deploy"]})
    assert [plan.variant for plan in make_all_plans(changed)] == [None, "deploy-worker"]


def test_stated_duration_is_the_least_that_a_case_has():
    plan = make_plan(example(duration="90s"), "controller-crash")
    assert plan.scenario.is_settled and max(step.at_us for step in plan.steps) == 90_000_000


def test_only_a_producer_that_sends_rarely_gets_records_at_the_failure():
    plan = make_plan(example(clients={"shop": {"rate": "2/m"}}), "controller-crash")
    assert [step.id for step in plan.steps] == ["failure", "first-records-shop"]
    assert "shop sent some as it began" in plan.warnings[0]
    assert [step.id for step in make_plan(EXAMPLE, "controller-crash").steps] == ["failure"]


def test_restart_leaves_out_a_broker_that_has_not_joined():
    brokers = [*EXAMPLE["cluster"]["brokers"], {"id": "b4", "joins-later": True}]
    assert step_of(example(cluster={"brokers": brokers}), "broker-restart")["rolling-restart"] == ["b1", "b2", "b3"]


def test_sticky_producer_makes_every_member_a_target():
    document = example(clients={"shop": {"partitioner": "sticky"}})
    assert len(names(document, "consumer-crash")) == 3


def test_client_that_may_start_after_the_failures_is_rejected_unless_it_follows_them():
    late = example(clients={"shop": {"starts": "40s"}}, failures={"at": "5s"})
    assert "failures/at: shop has not started by 5s" in problem_of(late)
    waiting = example(clients={"worker": {"joins-later": True, "committed": None}}, failures=["controller-crash"])
    unknown = waiting | {"steps": [{"when": "acked(shop) > 99", "start": "worker"}]}
    assert "clients/worker: it may start after the failures" in problem_of(unknown)
    assert names(unknown | {"failures": {"at": "30s"}})
    assert names(waiting | {"steps": [{"after": "failure + 1s", "start": "worker"}]})


def test_failures_follow_and_include_a_client_that_a_timed_step_starts():
    document = example(clients={"shop": {"joins-later": True, "acks": 1}}, steps=[{"at": "20s", "start": "shop"}])
    assert step_of(document, "zone-crash-a")["at"] == "25s"
    assert "shop-1" in step_of(document, "zone-crash-a")["kill"]
    assert "zone-crash-a-lagging" in names(document)


def test_overtime_cannot_be_turned_off():
    assert "remove overtime: false" in problem_of(example(overtime=False), "deploy-worker")
    assert names(example(overtime=True)) == names(EXAMPLE)


def test_real_backends_warn_of_timer_phases_only_if_the_user_states_them():
    assert "timer-phases" not in make_plan(EXAMPLE, "deploy-worker").simulator_keys
    assert "timer-phases" in make_plan(example(**{"timer-phases": "varied"}), "deploy-worker").simulator_keys


def test_every_instance_is_a_target_if_it_reads_a_topic_that_a_step_creates():
    document = example(
        steps=[{"at": "0s", "create-topic": {"topic": "audit"}}],
        clients={"worker": {"consume": "audit", "starts": "1s", "committed": None}},
        failures=["consumer-crash"],
    )
    assert names(document) == [f"consumer-crash-worker-{number}" for number in (1, 2, 3)]
