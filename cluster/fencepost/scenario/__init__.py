"""The scenario language and its runner. A scenario has one cluster, its clients, a fault schedule and checks.

This is the package's public interface: read a document, build plans from it, and run a plan on a backend.
Each name is imported on first use, so that reading a scenario does not load the simulator and the server.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from fencepost.scenario.errors import ScenarioError
    from fencepost.scenario.explore.budget import explored
    from fencepost.scenario.explore.reproducer import found_text, recorded_failure
    from fencepost.scenario.explore.search import Exploration, ExploredSeeds
    from fencepost.scenario.explore.shrink import Shrunk, shrink
    from fencepost.scenario.explore.trial import Failure, Trial, fails_alike, try_document
    from fencepost.scenario.language.document import Document, patch_in_words, read_document, told_patch, with_override
    from fencepost.scenario.language.keys.lesson import Lesson
    from fencepost.scenario.language.keys.scenario import Scenario, check_schema, json_schema
    from fencepost.scenario.language.planning.plan import Plan
    from fencepost.scenario.language.planning.planner import make_all_plans, make_plan
    from fencepost.scenario.language.validation_errors import line_of
    from fencepost.scenario.run.backends.launch import World, run_in, run_in_simulation, run_on_processes, run_story
    from fencepost.scenario.run.output.run_folder import RunFolder
    from fencepost.scenario.run.phases.lab import Broken, Lab
    from fencepost.scenario.run.phases.runner import Run, run_plan

__all__ = [
    "Broken",
    "Document",
    "Exploration",
    "ExploredSeeds",
    "Failure",
    "Lab",
    "Lesson",
    "Plan",
    "Run",
    "RunFolder",
    "Scenario",
    "ScenarioError",
    "Shrunk",
    "Trial",
    "World",
    "check_schema",
    "explored",
    "fails_alike",
    "found_text",
    "json_schema",
    "line_of",
    "make_all_plans",
    "make_plan",
    "patch_in_words",
    "read_document",
    "recorded_failure",
    "run_in",
    "run_in_simulation",
    "run_on_processes",
    "run_plan",
    "run_story",
    "shrink",
    "told_patch",
    "try_document",
    "with_override",
]

_NAMES = {
    "errors": ("ScenarioError",),
    "explore.budget": ("explored",),
    "explore.reproducer": ("found_text", "recorded_failure"),
    "explore.search": ("Exploration", "ExploredSeeds"),
    "explore.shrink": ("Shrunk", "shrink"),
    "explore.trial": ("Failure", "Trial", "fails_alike", "try_document"),
    "language.document": ("Document", "patch_in_words", "read_document", "told_patch", "with_override"),
    "language.keys.lesson": ("Lesson",),
    "language.planning.plan": ("Plan",),
    "language.planning.planner": ("make_all_plans", "make_plan"),
    "language.keys.scenario": ("Scenario", "check_schema", "json_schema"),
    "language.validation_errors": ("line_of",),
    "run.phases.lab": ("Broken", "Lab"),
    "run.backends.launch": ("World", "run_in", "run_in_simulation", "run_on_processes", "run_story"),
    "run.output.run_folder": ("RunFolder",),
    "run.phases.runner": ("Run", "run_plan"),
}

if not TYPE_CHECKING:  # or type checkers would accept every misspelled name

    def __getattr__(name: str) -> object:
        for module, names in _NAMES.items():
            if name in names:
                return getattr(import_module(f"{__name__}.{module}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
