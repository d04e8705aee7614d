"""Decides which schedules can run in a simulated test, and which seed plays each."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import takewhile

from fencepost.base.ids import TopicPartition
from fencepost.lab.selectors import Name
from fencepost.scenario.explore.application_faults import allowed_verbs
from fencepost.service.suite.output_schedules import output_schedules
from fencepost.service.suite.schedules import BASELINE, LACKING, SERVICE, FaultSchedule, load_suite
from fencepost.testing.schedules.application import Application
from fencepost.testing.schedules.steps import (
    OUTPUT_PARTITION,
    awaits,
    faults_of,
    needs_spare_broker,
    target_kind,
    targets_of,
)

INPUT_GAPS = "input-gaps"
IDLE_KILL, STEADY_INPUT = "idle-kill", "steady-input"
LONG_SCHEDULES = frozenset({IDLE_KILL, STEADY_INPUT})
LONG_WAIT_S = 65
"""It outlasts a timer of one minute."""

NO_SPARE_BROKER = "a topic that the test uses has no more replicas than min.insync.replicas"

_SUITE_BROKERS = "b1", "b2", "b3"
_BROKER_GONE = "broker-gone"
_ROLES = {
    "": ("input", []),
    "-output": ("output", ["input", "output"]),
    "-group-coordinator": ("__consumer_offsets", ["group-coordinator"]),
    "-txn-coordinator": ("__transaction_state", ["transactions"]),
}
"""By the end of a variant's name: the topic whose leader is killed, and what that needs."""

_FIRST = (
    "sigkill-after-commit",
    "write-errors-",
    "sigterm-working",
    "sigkill-committing",
    "second-instance",
    "sigkill-writing",
    _BROKER_GONE,
    "retriable-errors",
    "long-pause",
    "abortable-errors",
    "leader-loss",
    "lost-responses",
    "write-errors",
    "sig",
)
"""Names that begin like this get the first seeds, so that a test with few seeds meets each kind of fault."""

_SEEDS_BEFORE_STARTUP = 7


@cache
def catalogue() -> tuple[FaultSchedule, ...]:
    """Return the schedules of `fencepost test`, except the baseline and those that add bad input on request."""
    schedules = [
        schedule
        for schedule in load_suite()
        if schedule.name != BASELINE and not (schedule.is_on_request and schedule.verify.inject)
    ]
    variants = [variant for schedule in schedules for variant in _for_each_role(schedule)]
    gaps = _with_only_gaps(next(schedule for schedule in schedules if schedule.verify.inject == "aborted"))
    return (*variants, gaps, *_long_schedules(gaps))


def _long_schedules(faultless: FaultSchedule) -> Iterator[FaultSchedule]:
    """Yield the schedules for bugs that need time to pass, which only a simulation can afford."""
    steps = [
        *faultless.document["steps"],
        {"id": "idle", "after": "started", "when": f"working({SERVICE})"},
        {"id": "signal", "after": f"idle + {LONG_WAIT_S}s", "kill": SERVICE, "for": "100ms"},
        {"id": "recovered", "after": "signal", "when": f"working({SERVICE})"},
    ]
    yield replace(faultless.with_steps(steps), name=IDLE_KILL, description="SIGKILL after a minute without input")
    yield replace(faultless, name=STEADY_INPUT, description="Input arrives steadily for a minute")


def _with_only_gaps(schedule: FaultSchedule) -> FaultSchedule:
    """Keep the part of an aborted transaction that needs no invented record: the offset of its marker."""
    verify = schedule.verify.model_copy(update={"inject": None})
    description = "Transaction markers leave gaps in the input's offsets"
    return replace(schedule, name=INPUT_GAPS, description=description, verify=verify)


def _for_each_role(schedule: FaultSchedule) -> Iterator[FaultSchedule]:
    """Yield a schedule unchanged, except for `broker-gone`, which gets a variant for each role of the killed broker.

    In `fencepost test`, one broker leads the input and the output, and is both coordinators. In a test's own cluster,
    several brokers have those roles.
    """
    if schedule.name != _BROKER_GONE:
        yield schedule
        return
    # The test's last records follow the schedule. A restart before them would rescue a client that is stuck.
    until_restart = list(takewhile(lambda step: "stop" not in step, schedule.document["steps"]))
    for suffix, (topic, needs) in _ROLES.items():
        steps = [step | {"kill": f"leader({topic}-0)"} if "kill" in step else step for step in until_restart]
        description = f"A leader of {topic} is killed, and stays down"
        verify = schedule.verify.model_copy(update={"needs": [*needs, "bootstrap-list"]})
        yield replace(schedule.with_steps(steps), name=schedule.name + suffix, description=description, verify=verify)


def candidates(
    outputs: Sequence[str], kinds: Collection[str] = (), requested: str | None = None, dead_letters: Sequence[str] = ()
) -> list[FaultSchedule]:
    """Return the schedules for these output topics that have only these kinds of faults, in the order of play.

    Empty `kinds` allow every fault. A schedule that runs only on request is included if it is the `requested` one.
    """

    def rank(schedule: FaultSchedule) -> int:
        if schedule.is_for_error_path:  # the test's input may need none
            return len(_FIRST) + 1
        return next((index for index, start in enumerate(_FIRST) if schedule.name.startswith(start)), len(_FIRST))

    schedules = [*catalogue(), *output_schedules(catalogue(), outputs, dead_letters)]
    schedules = [schedule for schedule in schedules if not schedule.is_on_request or schedule.name == requested]
    return sorted((schedule for schedule in schedules if not kinds or _has_only(schedule, kinds)), key=rank)


def startup_seeds(kinds: Collection[str], requested: str | None = None) -> dict[int, FaultSchedule]:
    """Return the schedules that begin before anything is known of the application. Their seeds are therefore fixed."""
    schedules = candidates((), kinds, requested)
    startup = list(filter(begins_at_startup, schedules))
    return dict(enumerate(startup, 1 + min(_SEEDS_BEFORE_STARTUP, len(schedules) - len(startup))))


def schedules_by_seed(application: Application, kinds: Collection[str]) -> dict[int, FaultSchedule]:
    """Give a seed to each schedule that can run."""
    by_seed, seed = startup_seeds(kinds), 1
    for schedule in candidates(application.outputs, kinds, dead_letters=application.dead_letters):
        if not begins_at_startup(schedule) and not obstacle(schedule, application):
            while seed in by_seed:
                seed += 1
            by_seed[seed] = schedule
    return by_seed


def obstacle(schedule: FaultSchedule, application: Application) -> str:
    """Return why a schedule cannot run, or an empty string."""
    if not application.machines:
        return "no machine of sim.client has a Kafka client"
    if schedule.verify.inject:
        return "the test chooses the input"
    if schedule.name in (INPUT_GAPS, IDLE_KILL, STEADY_INPUT) and not application.feeds.was_used:
        return "the test does not call sim.feed"
    has = application.capabilities()
    for need in schedule.verify.needs:
        if need not in has:
            return LACKING[need].replace("{bootstrap}", "sim.bootstrap")
    if "scale-out" in schedule.verify.needs and application.supervisor.scales_out(application.member) is False:
        return "sim.client has scale_out=False"
    return _cluster_obstacle(schedule, application)


def _cluster_obstacle(schedule: FaultSchedule, application: Application) -> str:
    """Return why the test's cluster cannot support a schedule, or an empty string.

    Writes must survive the loss of a broker, unless the step strikes all of them. A broker that a step names must
    exist. A schedule that waits for the size of the output's ISR needs a min.insync.replicas above 1.
    """
    state = application.lab.state
    if needs_spare_broker(schedule) and not application.has_spare_broker:
        return NO_SPARE_BROKER
    for step in faults_of(schedule):
        targets = targets_of(step)
        if absent := [name for name in _SUITE_BROKERS if Name(name) in targets and name not in state.brokers]:
            return f"the cluster has no broker {absent[0]}"
    if any(awaits(step, f"isr({OUTPUT_PARTITION}).size") for step in schedule.steps):
        topic = application.outputs[0]
        replicas = state.replicas(TopicPartition(topic, 0))
        if not replicas or state.min_isr(replicas[0], topic, len(replicas)) == 1:
            return "min.insync.replicas is 1"
    return ""


def begins_at_startup(schedule: FaultSchedule) -> bool:
    """Whether a fault must be in place before the application's first request."""
    return not schedule.verify.needs and any(step.at_us is not None for step in faults_of(schedule))


def _has_only(schedule: FaultSchedule, kinds: Collection[str]) -> bool:
    if schedule.name == IDLE_KILL:
        return False  # a test that names its kinds of faults has few seeds, and they should meet work
    allowed = allowed_verbs(kinds)
    used = [(target_kind(step), "stop" if step.verb == "restart" else step.verb) for step in faults_of(schedule)]
    return bool(used) and all(verb in allowed.get(target, ()) for target, verb in used)
