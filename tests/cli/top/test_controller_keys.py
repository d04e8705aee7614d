"""The keys of `top` select and break controllers."""

import asyncio

import pytest
from tests.cli.top.screen_story import Story

from fencepost.base.trace import events
from fencepost.cli.top.keys import DOWN, Keys
from fencepost.cli.top.lines import plain
from fencepost.cli.top.screen import Choices
from fencepost.lab.faults.parsing import fault_request


@pytest.fixture
def watch():
    story = Story()
    story.emit("c2", events.NodeStarted(102, ("controller",), ""))
    story.metadata(0, (1, 2, 3))
    return story.watch


def test_r_switches_screens_and_selects_the_leader_of_each(watch):
    choices = Choices()
    keys = Keys(watch, choices, lambda: None)
    keys.press("r")
    assert (choices.shows_controllers, choices.selected) == (True, "c1")
    assert "e expire timer" in plain(keys.footer(80)[-1])
    keys.press("r")
    assert (choices.shows_controllers, choices.selected) == (False, "b1")


@pytest.mark.parametrize(("key", "verb"), [("e", "expire-timer"), ("k", "kill"), ("i", "isolate"), ("p", "pause")])
def test_key_breaks_the_selected_controller_and_shows_its_command(watch, monkeypatch, key, verb):
    sent = []
    monkeypatch.setattr("fencepost.cli.top.keys.send_command", lambda *_, fault: sent.append(fault))
    monkeypatch.setattr(watch, "refresh_samples", lambda: asyncio.sleep(0))
    keys = Keys(watch, Choices(), lambda: None)

    async def press_keys():
        for pressed in ("r", DOWN, key):
            keys.press(pressed)
        await keys.finish()

    asyncio.run(press_keys())
    assert sent == [fault_request(verb, "c2", {})]
    assert plain(keys.footer(80)[0]) == f"$ fencepost break {verb} c2"
