"""Serves one playground page, in a process or a web worker of its own.

Every request names its experiment by `link`, and a time `at` in microseconds since the clients started:

    {"link", "at"}                         simulate up to that time
    {"link", "at", "act": [verb, ...]}     add an action at that time, and drop those after it
    {"link", "at", "save": true}           return the scenario of the experiment up to that time
    {"link", "at", "follow": "election"}   also return a diagram of the Sequence view, as `sequence`
    {"link", "at", "setup": {...}}         start over with another set-up

In a mission, every request also has `mission`, its name or file. The frames then have the key `mission` (see
`course.missions`), and once it is solved, the status has the `answer` to hand in.

The run continues if the experiment has the same past. Otherwise it begins again with a new `head` message, which is how
the user steps back. Frames follow (see `analysis.report.player`), and the result is the experiment's status.
One request simulates at most `SLICE_US`, so the page repeats it until the status has reached the time.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict
from typing import Any

from pydantic import Field, ValidationError

from fencepost.analysis.report.player import head_of
from fencepost.analysis.views.encoding import frame_messages
from fencepost.analysis.views.frames import Frame, Frames, model_for_frames
from fencepost.base.trace.events import Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.course.missions import MissionProgress
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.strict_models import Strict
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.language.keys.reconfiguration import Reconfiguration
from fencepost.scenario.saving.expectations import scenario_text
from fencepost.ui.playground.experiment import (
    ACTION_GAP_US,
    ACTIONS_MAX,
    DURATION_MAX_US,
    QUORUM_SIZES,
    SEED_MAX,
    Action,
    Experiment,
)
from fencepost.ui.playground.link import decode_link, encode_link, release_note
from fencepost.ui.playground.mission import MissionStage
from fencepost.ui.playground.stage import ExperimentSetup
from fencepost.ui.playground.stepped_run import SteppedRun
from fencepost.ui.workers.job_table import Emit

SLICE_US = 10 * US_PER_SECOND
_EFFECT_US = 20_000
"""How far the run continues after an action, so that a paused page shows its immediate effect."""

_LIMITS = {
    "seed": (0, SEED_MAX),
    "controllers": (QUORUM_SIZES[0], QUORUM_SIZES[-1], QUORUM_SIZES.step),
    "actions": ACTIONS_MAX,
    "duration": DURATION_MAX_US,
}


class _PlaygroundRequest(Strict):
    link: str
    at: int = Field(ge=0)
    act: list[str] | None = Field(None, min_length=1)
    save: bool = False
    follow: str | None = None
    setup: ExperimentSetup | None = None
    mission: str = Field("", pattern=r"^[^\x00]*$")


class Playground:
    """A session of `job_table`. A caller that outlives it must call `close`."""

    def __init__(self, _arguments: Mapping[str, Any], _emit: Emit) -> None:
        self._run: SteppedRun | None = None
        self._captures = False
        self._frames = Frames()
        self._events: list[Traced] = []
        self._mission: MissionStage | None = None
        self._progress: MissionProgress | None = None
        self._answer: dict[str, str] | None = None

    def handle(self, request: Mapping[str, Any], emit: Emit) -> dict[str, Any]:
        """Process one request. Raises LabError for an invalid one, which leaves the run as it was."""
        try:
            given = _PlaygroundRequest.model_validate(request)
        except ValidationError as error:
            raise LabError("The playground received an invalid request.", "Reload the page.", USAGE) from error
        if given.mission != (self._mission.source if self._mission else ""):
            self._mission = MissionStage(given.mission) if given.mission else None
            self.close()
        if given.setup is None:
            experiment = decode_link(given.link, self._mission)
        else:
            experiment = Experiment(self._mission.setup if self._mission else given.setup, (), self._mission)
        target_us = min(given.at, DURATION_MAX_US)
        if given.save:
            self.close()  # another simulation would collect this one's garbage, and so run its destructors
            return {"scenario": saved_scenario(experiment, target_us)}
        if given.act is not None:
            experiment = experiment.with_action(Action(target_us, given.act[0], tuple(given.act[1:])))
            target_us = min(experiment.actions[-1].at_us + _EFFECT_US, DURATION_MAX_US)
        if self._mission is not None:
            self._mission.check(experiment)
        if given.setup is not None:
            self.close()
        note = release_note(given.link) if given.setup is None else ""
        if given.follow is not None and not self._captures:  # capturing is slower, so it starts with the first diagram
            self._captures = True
            self.close()
        status = self._advance(experiment, target_us, emit) | {"release_note": note}
        if given.follow is not None and self._run is not None and self._run.now_us >= target_us:
            from fencepost.analysis.sequence.exports import view_json  # noqa: PLC0415 - the page starts sooner

            status["sequence"] = view_json(self._run.conversation(), given.follow)
        return status

    def close(self) -> None:
        """End the simulation. A later request starts it again."""
        if self._run is not None:
            self._run.close()
            self._run = None
        self._events.clear()

    def _advance(self, experiment: Experiment, target_us: int, emit: Emit) -> dict[str, Any]:
        run = self._run
        if run is None or not run.can_continue_as(experiment):
            run = self._restart(experiment, emit)
        try:
            run.advance(experiment.steps, min(target_us, run.now_us + SLICE_US))
        except BaseException:
            self.close()
            raise
        for message in frame_messages(self._fold(experiment, run.began_us + run.now_us)):
            emit(message)
        emit({"now": run.began_us + run.now_us})
        self._events.clear()
        if self._mission and self._progress and not self._progress.unmet and self._answer is None:
            self._answer = self._mission.answer(experiment, run.now_us)
        actions = [
            {"at": action.at_us, "verb": action.verb, "arguments": action.arguments, "text": label}
            for action, label in zip(experiment.actions, experiment.labels, strict=True)
        ]
        return {
            "link": encode_link(experiment),
            "setup": asdict(experiment.setup),
            "actions": actions,
            "reached": run.now_us,
            "target": target_us,
            "rejections": list(run.rejections.values()),
            "limits": {**experiment.stage.sizes, **_LIMITS},
            "mission": self._mission and self._mission.description(),
            "answer": self._answer,
        }

    def _fold(self, experiment: Experiment, until_us: int) -> Iterator[Frame]:
        if self._progress is None:
            return self._frames.steps(self._events)
        for step in experiment.steps:
            if "reconfigure" in step.keys:
                self._progress.changes[step.id] = Reconfiguration.model_validate(step.keys["reconfigure"])
        return self._progress.frames(self._events, until_us)

    def _restart(self, experiment: Experiment, emit: Emit) -> SteppedRun:
        self.close()
        document = experiment.open_document()
        head = head_of(document, variant=None, seed=experiment.setup.seed, target="sim")
        for name, client in head["clients"].items():  # only the playground has a control for keys
            client["keys"] = document["clients"][name].get("keys") or 0
        self._frames = Frames(model_for_frames(head["clients"]))
        self._progress, self._answer = self._mission.progress() if self._mission else None, None
        self._run = SteppedRun(experiment, self._events.append, captures=self._captures)
        emit({"head": head})
        return self._run


def saved_scenario(experiment: Experiment, time_us: int) -> str:
    """Return the YAML of an experiment up to a time. It is run once, so that its checks expect what happened."""
    document = experiment.until(time_us).document(time_us + ACTION_GAP_US)
    document["expect"] = [{"id": "durable", "finally": "no-lost-acks"}]
    result = run_in_simulation(make_plan(document), experiment.setup.seed, "").result
    document["expect"].append({"id": "same-loss", "finally": f"lost == {result.lost}"})
    return scenario_text(make_plan(document), result)
