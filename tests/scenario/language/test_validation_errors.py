"""Validation errors state the problem, its path in the scenario and its line number."""

from __future__ import annotations

import pytest

from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import read_document
from fencepost.scenario.language.planning.planner import make_all_plans
from fencepost.scenario.language.validation_errors import line_of

SOUND = """\
lab: v1
name: ten-lines
duration: 10s
cluster:
  brokers: 3
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 50/s, acks: all}
steps:
  - {id: n, at: 1s, note: we begin}
  - {id: crash, at: 2s, kill: leader(orders-0), as: victim}
  - id: back
    after: crash + 3s
    start: $victim
expect:
  - {id: durable, finally: no-lost-acks}
variants:
  slow: {patch: {steps: {back: {after: crash + 5s}}}}
"""


def validation_errors(old: str, new: str) -> tuple[str, ...]:
    assert old in SOUND
    with pytest.raises(ScenarioError) as raised:
        make_all_plans(read_document(SOUND.replace(old, new, 1)))
    return raised.value.problems


@pytest.mark.parametrize(
    ("old", "new", "expected_error"),
    [
        ("acks: all", "acks: 2", "clients/p1/acks: write 0, 1 or all, not 2"),
        ("brokers: 3", "brokers: three", "cluster/brokers: write a count, such as 3, or a list"),
        ("brokers: 3", "brokers: [{id: b1, rak: a}]", "cluster/brokers/b1: unknown key 'rak'; did you mean rack?"),
        ("brokers: 3", "brokers: 0", "cluster: A cluster has 1 to 64 brokers, not 0."),
        ("brokers: 3", "brokers: -1", "cluster: A cluster has 1 to 64 brokers, not -1."),
        ("brokers: 3", "brokers: 2", "cluster/topics/orders: orders needs 3 replicas, but there are 2 brokers."),
        ("partitions: 1", "partitions: 0", "cluster/topics/orders/partitions: must be 1 or more, not 0"),
        ("duration: 10s", "seed: abc", "seed: write a whole number, not 'abc'"),
        ("duration: 10s", "duration: 0s", "duration: must be longer than 0s"),
        (
            "kill: leader(orders-0)",
            "partition: b1",
            "steps/crash/partition: write a mapping, such as {name: value}",
        ),
        ("at: 2s", "when: leader(orders-0) = b1", "'= b1' is not understood; to compare, write =="),
        ("at: 2s", "when: isr(orders-0).sise == 3", "'.sise == 3' is not understood; a set only has .size"),
        ("at: 2s", "when: isr(orders-0) >", "'isr(orders-0) >': no value at its end"),
        ("at: 2s", "when: lag(r1) > 3", "lag(r1): expected a partition, such as orders-0, or a client"),
    ],
)
def test_invalid_value_error_explains_what_to_write(old: str, new: str, expected_error: str) -> None:
    reported = validation_errors(old, new)
    assert len(reported) == 1
    assert expected_error in reported[0]


@pytest.mark.parametrize(
    ("old", "new", "expected_error"),
    [
        ("at: 2s", "at: 10s", "steps/crash: it cannot fire before 10.0s, but the run lasts only 10.0s"),
        ("crash + 3s", "crash + 9s", "steps/back: it cannot fire before 11.0s"),
        ("at: 2s", "every: 20s", "steps/crash: it cannot fire before 20.0s"),
        ("at: 2s", "after: back", "steps/crash: circular dependency: crash after back after crash"),
        ("at: 2s, kill: leader(orders-0)", "after: n.end, kill: b1", "n has no end, because it has no action"),
        ("at: 2s", "every: 0s", "steps/crash/every: a period of 0s would never end"),
        ("kill: leader(orders-0)", "note: hm", "steps/crash: as: names a fault's targets"),
    ],
)  # fmt: skip
def test_step_that_can_never_fire_is_rejected_at_planning(old: str, new: str, expected_error: str) -> None:
    assert any(expected_error in reported for reported in validation_errors(old, new))


def test_error_in_variant_names_the_variant() -> None:
    assert validation_errors("{back: {", "{bak: {") == (
        "variant slow: a patch names 'bak', which does not exist; did you mean back?",
    )
    assert validation_errors("crash + 5s", "crash + 8s")[0].startswith(
        "variant slow: steps/back: it cannot fire before 10.0s"
    )


def test_empty_section_is_treated_as_omitted() -> None:
    (plan,) = make_all_plans(read_document("lab: v1\nname: bare\nclients:\nsteps:\nexpect:\n"))
    assert plan.steps == ()


@pytest.mark.parametrize(
    ("problem", "line"),
    [
        ("steps/crash/at: wrong", 11),
        ("steps/back: wrong", 12),
        ("steps/back/start: wrong", 14),
        ("steps/back: unknown key 'after'", 13),
        ("scenario: unknown key 'duration'; did you mean something?", 3),
        ("cluster/topics/orders/config/no.such: wrong", 6),
        ("variant slow: steps/back: wrong", 18),
        ("variant slow: steps/crash: wrong", 11),
        ("name is missing", None),
        ("nowhere/at-all: wrong", None),
    ],
)
def test_error_path_resolves_to_line_number(problem: str, line: int | None) -> None:
    assert line_of(SOUND, problem) == line


@pytest.mark.parametrize(
    ("old", "new", "ending"),
    [
        ("acks: all", "linger.ms: 20", "unknown key 'linger.ms'; write `config: {linger.ms: 20}`"),
        ("acks: all", "linger_ms: 20", "write `config: {linger.ms: 20}`"),
        ("acks: all", "lingr: 20", "unknown key 'lingr'"),
        ("acks: all", "ssl.keystore.location: a", "unknown key 'ssl.keystore.location'"),
        ("acks: all", "retention.ms: 5", "write `config: {retention.ms: 5}` in a topic, under cluster/topics"),
        ("acks: all", "config: {rate: 5/s}", "write `rate: 5/s` next to config"),
        ("acks: all", "config: {max.poll.records: 5}", "it is for a consumer"),
        ("acks: all", "max.poll.records: 5", "unknown key 'max.poll.records'; it is for a consumer"),
        ("produce: orders", "consume: orders, linger.ms: 5", "unknown key 'linger.ms'; it is for a producer"),
        ("produce: orders", "consume: orders, linger_ms: 5", "unknown key 'linger_ms'; it is for a producer"),
        ("produce: orders", "consume: orders, fetch.min.bytes: 5", "write `config: {fetch.min.bytes: 5}`"),
        ("produce: orders", "transact: orders, linger.ms: 5", "write `config: {linger.ms: 5}`"),
        ("produce: orders", "topic: orders", "write `produce: orders` or `consume: orders`"),
        ("partitions: 1", "min.insync.replicas: 2", "write `config: {min.insync.replicas: 2}`"),
        ("partitions: 1", "partition: 2", "did you mean partitions? Otherwise, write `partition: 2` in a client"),
        ("partitions: 1", "config: {acks: 1}", "To set acks, write `acks: 1` in a client."),
        ("brokers: 3", "latency: 3ms", "write `network: {latency: 3ms}`"),
        ("brokers: 3", "config: {brokers: 3}", "write `brokers: 3` next to config."),
        ("brokers: 3", "brokers: [{id: b1, num.io.threads: 3}]", "`config: {num.io.threads: 3}` under cluster"),
        ("kill: leader(orders-0)", "target: b1, action: kill", "write `kill: b1` in place of action and target"),
        ("kill: leader(orders-0)", "kill: b1, duration: 3s", "write `for: 3s`"),
        ("kill: leader(orders-0)", "kill: orders-0", "write `kill: leader(orders-0)`"),
        ("start: $victim", "start: victim", "write `start: $victim`"),
        ("start: $victim", "start: crash", "write `heal: crash`"),
        ("start: $victim", "heal: b1", "or `start: b1`"),
        ("at: 2s", "at: n + 1s", "write `after: n + 1s`"),
        ("at: 2s", "at: isr(orders-0).size < 3", "write `when: isr(orders-0).size < 3`"),
        ("at: 2s", "after: 2s", "write `at: 2s`, or `after: STEP + 2s`"),
        ("{patch: {steps: {back: {after: crash + 5s}}}}", "{duration: 9s}", "write `patch: {duration: 9s}`"),
    ],
)
def test_misplaced_key_or_value_gets_its_corrected_line(old: str, new: str, ending: str) -> None:
    assert validation_errors(old, new)[0].endswith(ending)
