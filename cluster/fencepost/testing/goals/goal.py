"""The keys of a goal, which are the same in Python, HTTP and JUnit."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import cached_property
from typing import Annotated, Any

import re2
from pydantic import Field, ValidationError, model_validator

from fencepost.analysis.wording import listed
from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults.verbs import scenario_keys
from fencepost.lab.selectors import did_you_mean
from fencepost.lab.strict_models import TextList
from fencepost.scenario.language.keys.field_types import Flag
from fencepost.scenario.language.programs.contract import Contract, FieldName
from fencepost.scenario.language.programs.program import Guarantee, InputTopic, Verify
from fencepost.scenario.language.validation_errors import problems_of

KEYS_WITHOUT_OUTPUT = frozenset({"group", "input", "guarantee", "ordered"})
"""A goal that has no other keys is met by calls of `processed`."""

_ONLY_FOR_SERVICES = ("check", "cycle", "like_baseline")
_REMEDY = 'A goal has a group and an input, and may have output: group="billing", input="orders", output="invoices".'
_NO_HELD_RECORDS = (
    "held_records is only for `fencepost test`, which sends more input to tell a held record from a lost one. "
    "verify has only your input, and requires all of it to be finished. Remove the key, and let the application "
    "flush on a timer that is shorter than the timeout, or end the input with a full batch. "
    "For totals in windows on event time, set closes-after in the window"
)


class _GoalVerify(Verify):
    """All of a test's input counts, as a baseline's does, but a test may have faults."""

    @property
    def is_baseline(self) -> bool:
        return False

    def setting_name(self, key: str) -> str:
        return "the timeout" if key == "stall-timeout" else key.replace("-", "_")


class Goal(Contract):
    """What `group` must do with the records of `input`. An empty `group` is a consumer that commits no offsets."""

    group: str
    input: Annotated[TextList, Field(min_length=1)]
    output: TextList = Field(default_factory=list)
    guarantee: Guarantee = "at-least-once"
    ordered: Flag = False
    id: FieldName = "key"
    output_id: FieldName | None = None
    id_pattern: str = ""

    @property
    def output_topics(self) -> list[str]:
        """Every topic that the application writes to."""
        return list(dict.fromkeys([*self.output, *self.destinations]))

    @property
    def topics(self) -> list[str]:
        """The input and output topics."""
        return [*self.input, *self.output_topics]

    @property
    def statement(self) -> str:
        """The goal in words."""
        subject, inputs = shown(self.group) or "the application", listed(self.input)
        if self.output_topics:
            return f"{subject} turns {inputs} into {listed(self.output_topics)} ({self.guarantee})"
        return f"{subject} finishes every record of {inputs} ({self.guarantee})"

    @cached_property
    def verify(self) -> Verify:
        """A goal with output as the keys that the checkers of `fencepost test` read."""
        keys = {name: getattr(self, name) for name in Contract.model_fields}
        normal = [name for name in self.output_topics if name not in self.dead_letter]
        states = [*(clause.in_ for clause in self.latest), *(clause.in_ for clause in self.totals)]
        described = {*self.counted, *states, *(normal[:1] if None in states else ())}
        keys["expect"] = {name: [1] for name in normal if name not in described} | self.expect
        return _GoalVerify(
            input=self.input[0],
            inputs={name: InputTopic() for name in self.input[1:]},
            output=self.output_topics,
            contract=Contract.model_construct(**keys),
            guarantee=self.guarantee,
            ordered=self.ordered,
            id="value",  # any stated location makes an output without an input a failure
            backlog=True,
        ).model_copy(update={"output_id": self.output_id, "may_exit": True})  # a crash without a restart fails anyway

    @model_validator(mode="after")
    def _can_be_checked(self) -> Goal:
        if "held_records" in self.model_fields_set:
            raise ValueError(_NO_HELD_RECORDS)
        for name in _ONLY_FOR_SERVICES:
            if name in self.model_fields_set and getattr(self, name):
                raise ValueError(f"{name} is only for `fencepost test`")
        about_output = self.model_fields_set - KEYS_WITHOUT_OUTPUT
        if about_output and not self.output_topics:
            raise ValueError(f"{min(about_output)} needs an output topic")
        if not self.group and not self.output_topics:
            raise ValueError("a goal without output needs a group")
        if self.output_topics and self.ordered and self.id == "key":
            raise ValueError("order is checked among records that share a key, so give another id than the key")
        try:
            re2.compile(self.id_pattern)
        except re2.error:
            raise ValueError(f"id_pattern is not a regular expression of RE2: {shown(self.id_pattern)}") from None
        return self


def read_goal(keys: Mapping[str, Any], topics: Collection[str]) -> Goal:
    """Validate a goal for a cluster that has these topics. Raises LabError (usage)."""
    document = scenario_keys(keys)
    try:
        goal = Goal.model_validate(document)
        if goal.output_topics:
            _ = goal.verify  # it validates the contract against the topics
    except ValidationError as error:
        problems = problems_of(document, error, whole="")
        raise LabError(f"Invalid goal: {'; '.join(problems)}.", _REMEDY, USAGE) from None
    for name in goal.topics:
        if name not in topics:
            cause = f"The goal names the unknown topic {shown(name)}{did_you_mean(name, topics)}"
            raise LabError(cause, "Create its topics before the application starts.", USAGE)
    return goal
