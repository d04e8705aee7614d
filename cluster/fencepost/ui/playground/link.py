"""The text that a playground link carries. It consists of fixed words and numbers, so it cannot contain code.

    v1.s1.b3.t2.p2.w2.r0-3-0_4000000.acks.p1.1_9000000.split.b1.p1_1c291ca3

The first field has the format's version, the seed, the numbers of brokers, partitions, producers and consumers, and
the release that made the link. Links of release 0.2.0 lack that last part. Five controllers add `.c5` before it.

Each action follows with its time in microseconds. The last field is a CRC-32 of the rest, because a truncated link
would otherwise replay a different experiment without warning.
"""

from __future__ import annotations

import re
import zlib

from fencepost.base.release import __version__
from fencepost.lab.errors import USAGE, LabError
from fencepost.ui.playground.experiment import Action, Experiment
from fencepost.ui.playground.stage import ExperimentSetup, Stage

NEW = "new"
"""The link of the default set-up."""

MISSION = "mission"
"""The link of a mission without actions."""

_VERSION = re.compile(r"v([0-9]+)\.")
_SETUP = re.compile(
    r"v1\.s{0}\.b{0}\.t{0}\.p{0}\.w{0}".format("([0-9]{1,18})") + r"(?:\.c([0-9]))?(?:\.r[a-z0-9-]{1,40})?"
)
_RELEASE = ".r" + re.sub("[^a-z0-9]", "-", __version__)
_ACTION = re.compile(r"([0-9]{1,18})\.([a-z-]+)((?:\.[a-z0-9-]+)*)")


def encode_link(experiment: Experiment) -> str:
    """Return the link of an experiment."""
    setup = experiment.setup
    sizes = f".b{setup.brokers}.t{setup.partitions}.p{setup.producers}.w{setup.consumers}"
    if setup.controllers != ExperimentSetup().controllers:
        sizes += f".c{setup.controllers}"
    fields = [f"v1.s{setup.seed}{sizes}{_RELEASE}"]
    fields += [".".join((str(action.at_us), action.verb, *action.arguments)) for action in experiment.actions]
    text = "_".join(fields)
    return f"{text}_{_checksum(text)}"


def decode_link(link: str, mission: Stage | None = None) -> Experiment:
    """Return the experiment of a link. Raises LabError if it is damaged or exceeds a limit."""
    if mission is not None and link in (MISSION, NEW):
        return Experiment(mission.setup, (), mission)
    if link == NEW:
        return Experiment(ExperimentSetup())
    if (version := _VERSION.match(link)) and version[1] != "1":
        raise LabError("This link is from a newer version of Fencepost.", "Open it with that version.", USAGE)
    text, _, checksum = link.rpartition("_")
    first, *rest = text.split("_")
    setup, actions = _SETUP.fullmatch(first), [match for field in rest if (match := _ACTION.fullmatch(field))]
    if setup is None or len(actions) < len(rest):
        raise _damaged()
    experiment = Experiment(
        ExperimentSetup(*map(int, filter(None, setup.groups()))),
        [Action(int(action[1]), action[2], tuple(action[3].split(".")[1:])) for action in actions],
        mission,
    )
    if checksum != _checksum(text):  # checked last: an exceeded limit is the more useful message
        raise _damaged()
    if mission is not None and experiment.setup != mission.setup:
        raise LabError("This link is for another version of the mission.", "Start over.", USAGE)
    return experiment


def release_note(link: str) -> str:
    """Return a warning if a valid link was made by another release, whose brokers may behave differently."""
    if link in (NEW, MISSION) or link.partition("_")[0].endswith(_RELEASE):
        return ""
    return f"This link is from another release of Fencepost, so its run may differ in this one, {__version__}."


def _checksum(text: str) -> str:
    return f"{zlib.crc32(text.encode()):08x}"


def _damaged() -> LabError:
    return LabError("This link is damaged or incomplete.", "Copy the whole link again, or start over.", USAGE)
