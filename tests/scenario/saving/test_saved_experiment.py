"""An experiment on a running cluster becomes a scenario with the same settings, faults and outcome."""

from dataclasses import replace

import pytest
from tests.scenario.saving.saved_experiments import KILL, LAYOUT, NODES, fault, save

from fencepost.analysis.outages.observed_waits import ObservedWaits, SecondOfWaits
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.lab.experiment.recording import (
    GroupRestart,
    ObservedOperation,
    ObservedReader,
    ObservedWriter,
    TopicLayout,
)
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.saving.outcome import comparison_lines, not_simulated, simulated
from fencepost.scenario.saving.period import saved_period


def writer(counts, client="app", acks=1, waits_s=None, stalls=(), **fields):
    sent = {second: (second, count) for second, count in enumerate(counts, 100) if count}
    seconds = {
        second: SecondOfWaits(second, second - wait_s, wait_s, (wait_s, wait_s))
        for second, wait_s in (dict.fromkeys(sent, 0.01) | (waits_s or {})).items()
    }
    fields["waits"] = ObservedWaits(seconds, dict(stalls))
    return ObservedWriter(
        client, "orders", acks, acks == -1, 100, 120, partitions={0}, was_connected=True, sent=sent, **fields
    )


def sample(acks, rate=2):
    return [{"name": "shop", "topic": "orders", "acks": acks, "rate": rate, "group": None}]


def test_client_that_was_never_seen_gets_a_workload():
    experiment, plan = save(fault({"slow": "shop -> brokers", "latency": "100ms"}, ["shop", "b1", "b2"]))
    assert "shop" in plan.scenario.clients and "shop" in experiment.assumptions[0]
    assert [step.verb for step in plan.steps] == ["slow"]


@pytest.mark.parametrize("step", [KILL, fault({"isolate": "app"}, ["app"])])
def test_producer_whose_records_did_not_arrive_in_the_period_keeps_its_acks(step):
    experiment, plan = save(step, writers=[writer([])])
    assert {name: client.acks for name, client in plan.scenario.clients.items()} == {"app": 1}
    assert "settings are unknown" not in experiment.assumptions[0]
    assert "settings are unknown" in save(step)[0].assumptions[0]


@pytest.mark.parametrize(("stopped_s", "waits_s", "longest_s"), [(95, [3], 0.1), (95, [3, 2], 2), (102, [3], 3)])
def test_only_a_groups_first_join_in_the_scenario_is_no_outage(stopped_s, waits_s, longest_s):
    billing = [{"name": "billing", "topic": "orders", "group": "billing"}]
    experiment, _ = save(
        KILL,
        samples=[(50, billing), (stopped_s, []), (105, billing)],
        readers=[ObservedReader("billing", "orders", "billing", "classic", 53, 120)],
        restarts=[GroupRestart("billing", 108 + 5 * number, wait_s) for number, wait_s in enumerate(waits_s)],
        read_waits_s={108: 0.1},
    )
    assert experiment.longest_wait_s == longest_s


@pytest.mark.parametrize(("first_seen_s", "longest_s"), [(53, 0.1), (108, None)])
def test_outage_is_not_ruled_out_for_a_group_that_stopped_before_it_was_observed(first_seen_s, longest_s):
    billing = [{"name": "billing", "topic": "orders", "group": "billing"}]
    reset = operation(100, "reset-offsets", group="billing", to="earliest")
    experiment, _ = save(
        fault({"reset-offsets": reset.arguments}, until_s=100),
        operations=[reset],
        samples=[(50, billing), (97, []), (105, billing)],
        readers=[ObservedReader("billing", "orders", "billing", "classic", first_seen_s, 120)],
        read_waits_s={108: 0.1},
    )
    assert experiment.longest_wait_s == longest_s


def test_nodes_keep_their_ids_if_the_numbers_have_gaps():
    nodes = [*NODES, {"name": "b7", "roles": ["broker"]}, {"name": "c3", "roles": ["controller"]}]
    _, plan = save(fault({"kill": "b7"}, ["b7"]), fault({"pause": "c3"}, ["c3"]), nodes=nodes)
    assert [step.verb for step in plan.steps] == ["kill", "pause"]


def test_steps_that_a_scenario_cannot_express_are_listed_and_the_others_kept():
    experiment, plan = save(
        fault({"add-broker": "b2"}, ["b2"]),
        fault({"create-topic": {"topic": "orders"}}),
        fault({"kill": "leader(deleted-0)"}, ["b1"]),
        fault({"isolate": "lab"}, ["lab"]),
        fault({"pause": "b2"}, ["b2"]),
    )
    assert [step.verb for step in plan.steps] == ["isolate", "pause"] and "lab" not in plan.scenario.clients
    assert [sum(name in line for line in experiment.omissions) for name in ("f1", "f2", "f3")] == [1, 1, 1]


def test_leaders_and_configs_are_kept_and_secrets_are_not():
    configs = {"replica.lag.time.max.ms": "1234", "ssl.key.password": "hunter2", "my.token": "hunter2"}
    change = fault({"config": {"broker": "b1", "set": {"ssl.key.password": "hunter2"}}})
    changes = [(103, "orders", {"min.insync.replicas": "2"})]
    experiment, plan = save(change, layout=replace(LAYOUT, configs=configs), config_changes=changes)
    assert plan.scenario.cluster.config == {"replica.lag.time.max.ms": "1234"}
    assert plan.scenario.cluster.topics["orders"].replicas == [["b2", "b1"]]
    assert [step["at"] for step in experiment.document["steps"]] == ["13s"]
    assert "hunter2" not in not_simulated(experiment, "").text


def test_sample_producer_keeps_its_acks_and_their_changes():
    experiment, plan = save(KILL, samples=[(1, sample("all")), (50, sample("1")), (104, sample("all", 5))])
    assert plan.scenario.clients["shop"].acks == 1
    assert experiment.document["steps"][1]["reconfigure"] == {"client": "shop", "acks": "all", "rate": "5/s"}


def operation(at_s, verb, topic="orders", **arguments):
    return ObservedOperation(
        at_s, topic, verb, arguments if verb == "delete-records" else {"topic": topic, **arguments}
    )


@pytest.mark.parametrize("pause_s", [5, 59, 65, 299])
def test_change_that_follows_a_healed_fault_is_saved(pause_s):
    healed, at_s = fault({"kill": "b2"}, ["b2"], until_s=110), 110 + pause_s
    experiment, plan = save(healed, now_s=at_s + 3, config_changes=[(at_s, "orders", {"retention.ms": "5000"})])
    assert [step.verb for step in plan.steps] == ["kill", "config"]
    assert experiment.document["steps"][-1]["at"] == f"{at_s - 90}s"
    assert experiment.omissions == save(healed)[0].omissions


@pytest.mark.parametrize(
    ("verb", "until_s", "stops"), [("stop", 124, 1), ("stop", None, 1), ("kill", 124, 0), ("stop", 105, 2)]
)
def test_consumer_that_a_step_has_stopped_is_not_stopped_again_for_a_reset(verb, until_s, stops):
    reset = operation(120, "reset-offsets", group="billing", to="earliest")
    experiment, _ = save(
        fault({verb: "billing"}, ["billing"], until_s=until_s),
        fault({"reset-offsets": reset.arguments}, at_s=120, until_s=120),
        now_s=130,
        operations=[reset],
        samples=[(50, [{"name": "billing", "topic": "orders", "group": "billing"}])],
    )
    assert sum("stop" in step for step in experiment.document["steps"]) == stops


def test_changes_by_other_tools_are_steps_or_listed():
    operations = [
        operation(50, "delete-records", partition="orders-0"),
        operation(101, "add-partitions", total=2),
        operation(102, "delete-topic", "scratch"),
        operation(103, "delete-topic"),
        operation(104, "create-topic", partitions=1),
        operation(450, "reset-offsets", group="g", to="earliest"),
    ]
    unseen = fault({"delete-records": {"partition": "orders-0", "before": 96}})
    configs = [(104, "orders", {"retention.ms": "5000"})]
    experiment, plan = save(unseen, now_s=500, operations=operations, config_changes=configs)
    assert [step.verb for step in plan.steps] == ["add-partitions", "delete-topic", "create-topic"]
    assert experiment.document["steps"][-1]["create-topic"]["config"] == {"retention.ms": "5000"}
    for omitted in (
        "scratch",
        "1 later change, over 5 minutes after the last step: reset-offsets",
        "f1, delete-records",
    ):
        assert sum(omitted in line for line in experiment.omissions) == 1


@pytest.mark.parametrize(
    ("faults", "at_s", "verb", "omission"),
    [
        ([KILL], 105, "reset-share-group", "Resetting the share group g. No step does that."),
        ([KILL], 105, "delete-offsets", "Deleting the offsets of group g. No step does that."),
        ([KILL], 95, "reset-offsets", "What was done just before the scenario begins: reset-offsets."),
        ([], 119, "reset-share-group", "What was done just before the scenario begins: reset-share-group."),
        ([KILL], 30, "reset-offsets", None),
        ([KILL], 95, "add-partitions", None),
    ],
)
def test_change_that_is_not_repeated_is_listed_once(faults, at_s, verb, omission):
    experiment, plan = save(*faults, operations=[operation(at_s, verb, group="g")] * 2)
    assert len(plan.steps) == len(faults)
    usual = save(*faults)[0].omissions
    assert [line for line in experiment.omissions if line not in usual] == ([omission] if omission else [])


def test_users_topic_may_begin_like_an_internal_one():
    topics = dict.fromkeys(("__mine", "__transaction_state"), LAYOUT.topics["orders"])
    emptied = operation(101, "delete-records", "__mine", partition="__mine-0")
    _, plan = save(KILL, layout=replace(LAYOUT, topics=topics), operations=[emptied])
    assert [topic.name for topic in plan.cluster.topics] == ["__mine"]
    assert [step.verb for step in plan.steps] == ["kill", "delete-records"]


def test_only_a_topic_whose_old_records_a_step_reaches_starts_with_records():
    topics = dict.fromkeys(("orders", "refunds", "audit"), TopicLayout({}, [["b1", "b2"]], ["b2"], 50))
    done = [
        operation(101, "delete-records", partition="orders-0"),
        operation(102, "reset-offsets", "refunds", group="g", to="earliest"),
    ]
    experiment, _ = save(KILL, layout=replace(LAYOUT, topics=topics), operations=done)
    assert [topic.get("records") for topic in experiment.document["cluster"]["topics"].values()] == [50, 50, None]


def test_kill_names_only_the_sample_consumer_that_was_running():
    rows = [[{"name": "billing", "topic": "orders", "group": "billing"}], []]
    samples = [(at_s, rows[number % 2]) for number, at_s in enumerate((50, 101, 102, 110, 111))]
    experiment, _ = save(KILL, fault({"kill": "billing"}, ["billing"], 104, 115), samples=samples)
    assert [step["kill"] for step in experiment.document["steps"] if "kill" in step] == ["b2", "billing-2"]


@pytest.mark.thorough
@pytest.mark.parametrize("last_seen_s", [99.9, 103], ids=["gone", "returns"])
def test_group_has_no_members_when_the_scenario_resets_it(last_seen_s):
    reset = operation(100, "reset-offsets", group="g", to="earliest")
    readers = [ObservedReader("app", "orders", "g", "classic", 50, last_seen_s)]
    experiment, _ = save(fault({"reset-offsets": reset.arguments}), now_s=103, operations=[reset], readers=readers)
    assert simulated(experiment).verdict == ["The saved scenario's verdict is PASS."]


@pytest.mark.thorough
def test_file_opens_with_its_verdict_and_the_reason():
    refused = operation(100, "delete-records", partition="orders-0", before=9600)
    experiment, _ = save(fault({"delete-records": refused.arguments}), now_s=101, operations=[refused])
    comments, _ = simulated(experiment).text.split("\n\n", 1)
    assert comments.startswith("# The saved scenario's verdict is INCONCLUSIVE.\n# This scenario does not pass.")


def test_rate_ignores_an_outage_and_follows_a_change():
    experiment, plan = save(KILL, writers=[writer([100, 0, 0, 0, 0, *[20] * 7, *[50] * 8], waits_s={105: 5.0})])
    assert (plan.scenario.clients["app"].rate, experiment.longest_wait_s) == (20, 5)
    assert experiment.document["steps"][1:] == [
        {"id": "change-app", "at": "22s", "reconfigure": {"client": "app", "rate": "50/s"}}
    ]


@pytest.mark.parametrize("counts", [[*[0] * 6, *[50] * 4], [*[50] * 8, 20, 20]], ids=["new timestamps", "retries"])
def test_backlog_is_no_change_of_rate(counts):
    experiment, plan = save(KILL, writers=[writer([*counts, *[20] * 10], stalls={100: 106})])
    assert plan.scenario.clients["app"].rate == 20 and len(experiment.document["steps"]) == 1


@pytest.mark.parametrize("before_fault", [0, 1])
def test_transactional_producer_that_a_fault_silences_keeps_sending(before_fault):
    silenced = writer([before_fault, *[0] * 12, *[8] * 7], acks=-1, is_transactional=True)
    (client,) = save(KILL, writers=[silenced])[0].document["clients"].values()
    assert (client["starts"], client["rate"], client.get("count")) == ("6s", "8/s", None)


def test_single_burst_keeps_its_time_and_count():
    client = save(KILL, writers=[writer([0, 0, 0, 28])])[1].scenario.clients["app"]
    assert (client.starts, client.count) == (13_000_000, 28)


@pytest.mark.parametrize("client", ["", "b1", "rest", "My App\n#: \x1b[2J", "日本", "7"])
def test_clients_with_any_shared_id_keep_their_own_settings(client):
    writers = [writer([5] * 20, client, acks) for acks in (1, -1)]
    reader = ObservedReader(client, "orders", "a: b", "consumer", 100, 120, is_read_committed=True)
    first, second, consumer = save(KILL, writers=writers, readers=[reader])[1].scenario.clients.values()
    assert [(first.acks, first.is_idempotent), (second.acks, second.is_idempotent)] == [(1, False), ("all", True)]
    assert (consumer.group, consumer.isolation, consumer.has_member_epochs) == ("a: b", "read_committed", True)


def test_latest_experiment_includes_older_faults_that_are_still_active():
    times = [(10, None), (20, 30), (9000, 9010), (9030, 9040)]
    history = [fault({"kill": "b1"}, ["b1"], *lasts) for lasts in times]
    period = saved_period(history, 20_000)
    assert period.faults == [history[0], *history[2:]] and period.measured_from_s == 9000
    assert period.scenario_s(9030) == 10 + 300 + 30
    assert saved_period(history[1:], 9050, last_s=25).faults == history[3:]


def test_loss_is_unknown_without_evidence():
    assert save(KILL)[0].lost == 0
    assert save(KILL, incomplete_s=110)[0].lost is None
    assert save(KILL, writers=[writer([5] * 20, acks=0)])[0].lost is None


def test_short_waits_do_not_rule_out_an_outage_that_could_not_be_seen():
    quick = writer([5], waits_s={100: 0.01})
    assert save(KILL, writers=[quick])[0].longest_wait_s == 0.01
    assert save(KILL, writers=[quick], incomplete_s=110)[0].longest_wait_s is None
    assert save(KILL, writers=[writer([5], stalls={100: 110})])[0].longest_wait_s is None


@pytest.mark.thorough
def test_comparison_says_which_harm_only_one_side_has():
    hold = fault({"hold": "b2 -> b1"}, ["b2", "b1"])
    experiment, plan = save(hold, fault({"kill": "b2"}, ["b2"], 101), now_s=104, samples=[(1, sample("1", 4))])
    result = run_in_simulation(plan, 1, "").result

    def printed(lost, **figures):
        return "\n".join(comparison_lines(replace(experiment, lost=lost, **figures), result))

    assert result.lost and "lost records" not in printed(3)
    assert "the simulation lost records, and this cluster did not" in printed(0)
    assert "not known whether this cluster lost records" in printed(None)
    assert "this cluster stored duplicates, and the simulation did not" in printed(3, duplicates=2)
    assert "not measured on this cluster" in printed(3)
    row = printed(3, is_loss_complete=False, longest_wait_s=9.8, duplicates=2)
    assert all(f"at least {figure}" in row for figure in ("3", "9 s", "2"))


@pytest.mark.thorough
@pytest.mark.extended_except("reset-True")
@pytest.mark.parametrize("restarts", [True, False])
@pytest.mark.parametrize("action", ["reset", "kill", "late"])
def test_comparison_has_the_figures_of_a_run_of_the_file(action, restarts):
    rows = [*sample("all"), {"name": "billing", "topic": "orders", "group": "billing"}]
    reset = operation(100, "reset-offsets", group="billing", to="earliest")
    step, operations, samples = {
        "reset": (fault({"reset-offsets": reset.arguments}, until_s=100), [reset], [(60, rows), (97, [])]),
        "kill": (fault({"kill": "b2"}, ["b2"], until_s=103), [], [(60, rows), (102, [])]),
        "late": (fault({"kill": "b1"}, ["b1"], until_s=101), [], [(60, sample("all"))]),
    }[action]
    layout = replace(LAYOUT, topics={"orders": TopicLayout({}, [["b1", "b2"]], ["b2"], 60)})
    samples += [(106, rows)] if restarts else []
    experiment, _ = save(step, now_s=113, profile="kafka", layout=layout, operations=operations, samples=samples)
    saved = simulated(replace(experiment, longest_wait_s=3))
    plan = make_plan(read_document(saved.text))
    figures = figures_of(run_in_simulation(plan, plan.scenario.seed, "").result)
    (row,) = (line for line in saved.comparison if line.startswith("the simulation"))
    harms = [figure for figure in (Figure("stall"), Figure("repeated")) if figure in figures.harmful]
    for figure in (Figure("wait"), *harms):
        assert figure.text(figures.values[figure]) in row
    had_outage = figures.values[Figure("wait")] >= 1 or Figure("stall") in harms
    assert any("and the simulation did not" in line for line in saved.comparison) != had_outage


def test_upgraded_cluster_is_saved_with_its_release_and_its_older_feature_levels():
    layout = replace(LAYOUT, configs={"fencepost.broker.version": "4.4"}, features={"transaction.version": 0})
    cluster = save(KILL, layout=layout)[1].scenario.cluster
    assert (cluster.version, cluster.features) == ("4.4", {"metadata.version": 29, "transaction.version": 0})


@pytest.mark.parametrize(
    ("software", "library", "is_noted"),
    [
        ("librdkafka 2.17.0", "librdkafka", False),
        ("confluent-kafka-go 2.3.0", "librdkafka", False),
        ("karafka v2.4.0-rdkafka-ruby-v0.17.0", "librdkafka", False),
        ("apache-kafka-java 4.2.0", "java", False),
        ("", "java", False),
        ("sarama 1.43.0", "java", True),
    ],
)
def test_clients_get_the_library_that_they_announced(software, library, is_noted):
    reader = ObservedReader("billing", "orders", "g", "classic", 50, 120, software=software)
    for counts in ([5] * 20, []):
        experiment, plan = save(KILL, writers=[writer(counts, software=software)], readers=[reader])
        assert [client.library for client in plan.clients.values()] == [library, library]
        assert plan.clients["billing"].isolation == "read_uncommitted"
        assert any("announced" in assumption for assumption in experiment.assumptions) == is_noted


def test_clients_that_the_model_of_librdkafka_refuses_stay_java():
    software = "librdkafka 2.17.0"
    writers = [writer([5] * 20, acks=-1, is_transactional=True, software=software)]
    readers = [ObservedReader("jobs", "orders", "g", "share", 50, 120, software=software)]
    experiment, plan = save(KILL, writers=writers, readers=readers)
    assert [client.library for client in plan.clients.values()] == ["java", "java"]
    notes = " ".join(experiment.assumptions)
    assert "has no transactions" in notes and "has no share groups" in notes


@pytest.mark.extended
def test_saved_librdkafka_producer_changes_its_rate_in_the_simulation():
    experiment, plan = save(KILL, writers=[writer([2] * 10 + [8] * 10, software="librdkafka 2.17.0")])
    assert "reconfigure" in [step.verb for step in plan.steps]
    assert simulated(experiment).comparison
