"""The `lesson` section of a scenario: a question, guided moments, and the checks that support each claim."""

from __future__ import annotations

from itertools import takewhile
from typing import Any, Literal, Self, get_args

from pydantic import Field, model_validator

from fencepost.lab.quantities import SEEDS_MAX
from fencepost.lab.selectors import did_you_mean
from fencepost.lab.strict_models import Strict, TextList
from fencepost.scenario.language.keys.field_types import DurationUs, Flag

View = Literal["overview", "cluster", "topic", "partition", "group", "transactions", "quorum", "metrics", "records"]
Detail = Literal[
    "controllers", "isr", "min-isr", "high-watermark", "log-end", "follower-progress", "epochs", "elr", "page-cache",
    "racks",
]  # fmt: skip
DETAILS: tuple[Detail, ...] = get_args(Detail)
Control = Literal[
    "keys", "rate", "acks", "speed", "commit", "consumers", "brokers", "controllers", "split", "min-isr",
    "metadata", "timers",
]  # fmt: skip


class Production(Strict):
    """The metric and config that matter in production. `check` lists the checks that show the metric's behavior."""

    metric: str = ""
    config: str = ""
    check: TextList = Field(default_factory=list)


class MissionHint(Strict):
    """Advice for the time when all conditions of `when` are true. `{VALUE}` in `text` and `action` is filled in."""

    when: TextList = Field(default_factory=list)
    text: str
    action: str = Field(
        default="",
        description="What to do, shown as the second hint: kill b1, stop b1, start b1, restart w1, split b1 p1, "
        "acks p1 0|1|all, rate p1 1|2|5|10, keys p1 0|1|2|6, route p1 PARTITION|all, speed w1 1|2|5|full, "
        "commit w1 auto|after|before, min-isr 1|2|3, split-quorum c1, slow-quorum, expire-timer c2, "
        "write-metadata [c1], or repair, which ends one active fault.",
    )

    blocks: bool = False
    """Whether the attempt cannot succeed in this state. Such a hint is shown without being requested."""


class MissionSetback(Strict):
    """Explains an attempt that has just failed. Its conditions need to be true only for a moment."""

    when: TextList
    text: str


class MissionGoal(Strict):
    """One goal of a mission. It is reached when all conditions of `when` are true, and have been for a time."""

    text: str
    when: TextList = Field(default_factory=list)
    lasts: DurationUs = 0
    grows: dict[str, int] = Field(default_factory=dict)
    """Values, and how much each must have grown since the previous goal was reached."""

    requires: TextList = Field(default_factory=list)
    """Conditions that must stay true until this goal is reached. Otherwise, the previous goal is open again."""

    hints: list[MissionHint] = Field(default_factory=list)
    setbacks: list[MissionSetback] = Field(default_factory=list)

    @model_validator(mode="after")
    def _has_condition(self) -> Self:
        if not self.when and not self.grows:
            raise ValueError("a goal needs a condition: when or grows")
        return self


class Mission(Strict):
    """Makes an exercise a task in the playground. It is solved when its goals have been reached in order."""

    picture: Literal["topic", "brokers", "controllers", "quorum"] = "brokers"
    controls: list[Control]
    goals: list[MissionGoal] = Field(min_length=1)
    keeps: TextList = Field(default_factory=list)
    """Values that must not grow, such as `lost`. If one does, all goals are open again."""

    why: str


class Exercise(Strict):
    """A task that is solved by editing a copy of the scenario.

    `yours` lists the editable paths, and `verbs`, if given, the actions that steps may use. All `runs` must give the
    expected verdicts; one is enough if the task `breaks` something.
    """

    task: str
    yours: TextList
    verbs: TextList = Field(default_factory=list)
    breaks: Flag = False
    runs: int = Field(50, ge=1, le=SEEDS_MAX)
    solution: dict[str, Any] = Field(default_factory=dict)
    """A correct answer, written like a variant's patch."""

    wrong: dict[str, dict[str, Any]] = Field(default_factory=dict)
    """Answers that must not pass, by name, written like the solution. `fencepost validate` tries them."""

    protected: TextList | None = None
    """Clients that steps cannot target. By default, those that a check measures and the solution does not target."""

    hints: TextList = Field(default_factory=list)
    view: View | None = None
    """The view that the exercise opens in, showing `focus` at the time `at`, or else at the end."""

    focus: str = ""
    at: DurationUs | None = None
    mission: Mission | None = None

    @model_validator(mode="after")
    def _mission_records_steps(self) -> Self:
        if self.mission is not None and sorted(self.yours) != ["duration", "steps"]:
            raise ValueError("the answer to a mission is what the learner did: write yours: [steps, duration]")
        return self


class _Pause(Strict):
    """When the guide pauses a run, and what it shows there.

    The trigger works like a step's: `at` a time or `after` a step, and then as soon as `when` is true. `focus` is the
    partition, topic, group or metric to show, and `point` the element to mark. Each `check` is a condition that must be
    true at that time, or the ID of a check in `expect`. `messages` selects messages to draw beside the view, such as
    `nodes=c1,c2 apis=RequestVote`; by default from the previous moment to this one.
    """

    at: DurationUs | None = None
    after: str | None = None
    when: str | None = None
    messages: str = ""
    focus: str = ""
    point: str = ""
    details: list[Detail] = Field(default_factory=list)
    """Added to the lesson's `details` from this moment on."""

    check: TextList = Field(default_factory=list)

    @property
    def has_trigger(self) -> bool:
        """Whether `at`, `after` or `when` is given."""
        return self.at is not None or self.after is not None or self.when is not None

    @model_validator(mode="after")
    def _has_one_start(self) -> Self:
        if self.at is not None and self.after is not None:
            raise ValueError("use either at or after, not both")
        return self


class GuidedMoment(_Pause):
    """A point where the guide pauses the run, opens a view and explains it. `terms` defines the new terms in `text`."""

    view: View
    text: str
    terms: dict[str, str] = Field(default_factory=dict)
    decides: Flag = False
    """Whether the teacher's notes print this moment's picture. By default, they print the last one."""

    @model_validator(mode="after")
    def _has_trigger(self) -> Self:
        if not self.has_trigger:
            raise ValueError("a moment needs a trigger: at, after or when")
        return self


class Opening(Strict):
    """The picture beside the question. It has a fixed time, so that it can be shown before the run has ended."""

    at: DurationUs
    view: View
    focus: str = ""
    point: str = ""
    text: str = ""
    """Replaces the view's headline."""

    check: TextList = Field(default_factory=list)

    @property
    def moment(self) -> GuidedMoment:
        """The opening as a moment of the lesson's run."""
        return GuidedMoment.model_construct(**dict(self))


class Change(_Pause):
    """The variant to try next. `text` is shown before it runs, and `result` is the headline of the comparison.

    With a trigger and a `view`, the comparison opens at that moment of the variant's run.
    """

    variant: str
    text: str
    result: str = ""
    view: View | None = None

    @model_validator(mode="after")
    def _is_a_complete_moment(self) -> Self:
        is_staged = self.has_trigger or self.view or self.focus or self.point or self.check or self.messages
        if is_staged and not (self.has_trigger and self.view):
            raise ValueError("the moment of a change needs a view and a trigger: at, after or when")
        return self

    @property
    def moment(self) -> GuidedMoment | None:
        """The moment of the variant's run that shows the result, if the change has one."""
        if self.view is None:
            return None
        pause = {name: getattr(self, name) for name in _Pause.model_fields}
        return GuidedMoment.model_construct(view=self.view, text=self.result, **pause)


class Branch(Strict):
    """A variant with its own question, moments and answer. The menu shows it as `label`, in the row of its `group`."""

    group: str = ""
    label: str
    predict: str
    answer: str
    answer_check: TextList = Field(default_factory=list)
    moments: list[GuidedMoment] = Field(default_factory=list)
    explains: str = ""


class Branches(Strict):
    """Variants among which the learner chooses after the lesson's answer. Their questions share the `choices`."""

    text: str
    choices: TextList
    variants: dict[str, Branch] = Field(min_length=1)

    @model_validator(mode="after")
    def _answers_are_choices(self) -> Self:
        for branch in self.variants.values():
            _check_answer(branch.answer, self.choices)
        return self


def _check_answer(answer: str, choices: list[str]) -> None:
    if answer not in choices:
        raise ValueError(f"the answer {answer!r} is not one of the choices{did_you_mean(answer, choices)}")


class Evidence(Strict):
    """What a run must show for an answer to be true: conditions at one time, and `verdicts` of checks in `expect`."""

    variant: str | None = None
    at: DurationUs | None = None
    after: str | None = None
    check: TextList = Field(default_factory=list)
    verdicts: dict[str, Literal["holds", "violated"]] = Field(default_factory=dict)

    @model_validator(mode="after")
    def _can_fail(self) -> Self:
        if not self.check and not self.verdicts:
            raise ValueError("evidence needs a check or verdicts")
        if self.check and (self.at is None) == (self.after is None):
            raise ValueError("a check needs one time: either at or after")
        return self


class Question(Strict):
    """A question that the search answers. `also` has other ways to ask it. The answer links to its first `evidence`."""

    ask: str
    subject: str = ""
    answer: str
    also: TextList = Field(default_factory=list)
    view: View
    focus: str = ""
    evidence: list[Evidence] = Field(min_length=1)

    @model_validator(mode="after")
    def _has_time_to_open(self) -> Self:
        if self.evidence[0].at is None or not self.evidence[0].check:
            raise ValueError("the answer opens its first evidence, so that needs at and check")
        return self

    def moment_of(self, evidence: Evidence) -> GuidedMoment:
        """Return the moment at which the conditions of some evidence must be true."""
        return GuidedMoment.model_construct(
            at=evidence.at,
            after=evidence.after,
            check=evidence.check,
            view=self.view,
            focus=self.focus,
            text=f"{self.ask} {self.answer}",
        )


class Lesson(Strict):
    """What a scenario teaches. `answer-check` lists the checks in `expect` that prove the answer."""

    title: str = ""
    teaches: str
    chapter: str = ""
    terms: dict[str, str] = Field(default_factory=dict)
    """Definitions of the terms that the question introduces."""

    details: list[Detail] | None = None
    """What the pictures of replicas show besides records, brokers and clients. By default, everything."""

    opening: Opening | None = None
    predict: str = ""
    choices: TextList = Field(default_factory=list)
    answer: str = ""
    answer_check: TextList = Field(default_factory=list)
    symptoms: TextList = Field(default_factory=list)
    """The checks that hold while the lesson's problem is present. With `what-if`, they must be violated."""

    observations: TextList = Field(default_factory=list)
    """The checks that only describe the lesson's runs. With `what-if`, they may have any outcome."""

    moments: list[GuidedMoment] = Field(default_factory=list)
    observe: TextList = Field(default_factory=list)
    """Things to look for that have no particular time or view."""

    explains: str = ""
    change: Change | None = None
    branches: Branches | None = None
    in_production: Production = Field(default_factory=Production)
    commands: TextList = Field(default_factory=list)
    """Shell commands for trying the lesson on a real cluster. They are only displayed, never executed."""

    assignment: str = ""
    """The programming assignment in which the learner can write this lesson's rule."""

    read: TextList = Field(default_factory=list)
    mistakes: TextList = Field(default_factory=list)
    """For teachers: common misconceptions."""

    questions: list[Question] = Field(default_factory=list)
    exercise: Exercise | None = None

    @property
    def branch_by_variant(self) -> dict[str, Branch]:
        """The branches, which most lessons do not have."""
        return {} if self.branches is None else self.branches.variants

    @property
    def cited_variants(self) -> list[str]:
        """The variants that the questions give as evidence."""
        variants = (evidence.variant for question in self.questions for evidence in question.evidence)
        return [variant for variant in dict.fromkeys(variants) if variant is not None]

    def of_variant(self, variant: str | None) -> Lesson:
        """Return the lesson that a run teaches. A branch replaces the question, the moments and the answer."""
        if self.branches is None or variant not in self.branches.variants:
            return self
        replaced = {name: value for name, value in self.branches.variants[variant] if name in Lesson.model_fields}
        if self.details is not None and self.moments:
            replaced["details"] = list(self.details_at(self.moments[-1]))
        return self.model_copy(update={**replaced, "choices": self.branches.choices, "terms": {}, "observe": []})

    def moments_of(self, variant: str | None) -> list[GuidedMoment]:
        """Return the moments of a run: the lesson's own, those of a branch, its change's result, or its answers."""
        if variant is None or variant in self.branch_by_variant:
            return self.of_variant(variant).moments
        if self.change is not None and self.change.variant == variant:
            return [] if self.change.moment is None else [self.change.moment]
        answered = [question for question in self.questions if question.evidence[0].variant == variant]
        moments = [question.moment_of(question.evidence[0]) for question in answered]
        return sorted(moments, key=lambda moment: moment.at or 0)

    def details_at(self, moment: GuidedMoment) -> tuple[Detail, ...]:
        """Return the details that have been introduced by a moment. That of the change follows all others."""
        if self.details is None:
            return DETAILS
        earlier = takewhile(lambda other: other is not moment, self.moments)
        added = [detail for shown in (*earlier, moment) for detail in shown.details]
        return tuple(dict.fromkeys([*self.details, *added]))

    @model_validator(mode="after")
    def _details_have_a_start(self) -> Self:
        of_branches = [moment for branch in self.branch_by_variant.values() for moment in branch.moments]
        if self.details is None and any(
            moment and moment.details for moment in (*self.moments, self.change, *of_branches)
        ):
            raise ValueError("a moment adds details, but the lesson already shows all: give it details too, such as []")
        return self

    @model_validator(mode="after")
    def _answer_is_a_choice(self) -> Lesson:
        if self.choices:
            _check_answer(self.answer, self.choices)
        if self.choices and not self.predict:
            raise ValueError("choices need a question: predict")
        return self

    @model_validator(mode="after")
    def _has_one_sequel(self) -> Self:
        if self.change is not None and self.branches is not None:
            raise ValueError("use either change or branches, not both")
        return self


class IncidentPicture(Strict):
    """The view that shows an incident's cause. Without one, the result shows the worst harm."""

    at: DurationUs
    view: View
    focus: str = ""
    text: str = ""
    """Replaces the view's headline."""


class IncidentChart(Strict):
    """The graph of an incident's symptom: the `wait` of a client or of `group:NAME`, or a `value` of conditions."""

    wait: str = ""
    value: str = ""
    title: str = ""
    steps: dict[str, str] | None = None
    """The label of each step to mark, by its ID. By default, all are marked with what they did."""

    @model_validator(mode="after")
    def _has_one_curve(self) -> Self:
        if bool(self.wait) == bool(self.value):
            raise ValueError("use either wait, such as p1, or value, such as lag(group:g1)")
        return self


FIX_VARIANT = "fix"
METRIC_CHECK = "metric"
"""The ID of the check that holds while an incident's metric shows the problem."""


class Incident(Strict):
    """A production incident that the scenario reproduces. The variant `fix` applies the remedy."""

    symptom: str
    cause: str
    metric: str
    fix: str
    chart: IncidentChart | None = None
    picture: IncidentPicture | None = None
    source: TextList = Field(default_factory=list)

    @model_validator(mode="after")
    def _has_one_picture(self) -> Self:
        if self.chart is not None and self.picture is not None:
            raise ValueError("use either chart or picture, not both")
        return self
