"""The screen of `fencepost top` that shows the controllers."""

import pytest
from tests.cli.top.screen_story import Story

from fencepost.base.trace import events
from fencepost.cli.top.controller_screen import controller_frame
from fencepost.cli.top.lines import plain
from fencepost.cli.top.screen import Choices


@pytest.fixture
def story():
    story = Story()
    for number in (2, 3):
        story.emit(f"c{number}", events.NodeStarted(100 + number, ("controller",), ""))
    story.emit("c1", events.RaftRoleChanged(1, "leader", 101))
    story.emit("c1", *(events.RaftAppended(index, 1, f"change {index}") for index in range(1, 21)))
    story.emit("c1", events.RaftSynced(20, 1))
    return story


def lines_of(story, height=24):
    return [plain(line) for line in controller_frame(story.watch, Choices(), 100, height)]


def test_headline_names_the_leader_and_one_that_missed_its_successor(story):
    assert "c1 leads term 1. A commit needs 2 of 3 voters." in lines_of(story)
    story.emit("c2", events.RaftRoleChanged(2, "leader", 102))
    assert "c2 leads term 2. Still leading an older term: c1." in lines_of(story)


@pytest.mark.parametrize("height", [8, 12, 24])
def test_short_screen_keeps_the_newest_entry(story, height):
    lines = lines_of(story, height)
    assert len(lines) <= height
    assert any("change 20" in line for line in lines)
