"""No screen of the web UI has a broken word, overlapping labels or a missing value, on a projector or a laptop.

Set SCREENSHOTS to a folder to get a picture of each screen.
"""

import os
import re
from pathlib import Path

import pytest
from playwright.sync_api import expect
from tests.course.assignments.assignment_answers import WRONG
from tests.scenario.why.lossy_scenario import ONE_OF_TWO
from tests.ui.assignment_page import run
from tests.ui.experiment_page import Experimenter
from tests.ui.legibility import illegible
from tests.ui.lesson_page import advance, rendered, run_change
from tests.ui.live_cluster import running_cluster
from tests.ui.progress_page import pytestmark  # noqa: F401
from tests.ui.run_page import BUSY, LOSES, VARIANT, click

SIZES = ((1440, 900), (1280, 720))
MISSION_FOR_EACH_PICTURE = ("spread-keys", "charge-twice", "lose-an-order", "lose-the-quorum", "two-leaders")


class Tour:
    """Collects the problems of each screen. A screen is opened once, and resized."""

    def __init__(self, page, url, folder):
        self.page, self.problems, self._url, self._folder = page, {}, url, folder

    def open(self, query, selector):
        self.page.goto(f"{self._url}&{query}")
        self.page.wait_for_selector(selector)

    def open_run(self, scenario, text="", more=""):
        if text:
            (self._folder / scenario).write_text(text)
        self.open(f"scenario={scenario}{more}", "#headline")
        self.page.wait_for_function("() => session.player.isComplete && (session.other?.isComplete ?? true)")

    def open_playground(self, query, selector):
        self.open(query, selector)
        self.page.wait_for_function("() => session.progress === null")  # until then, it shows an earlier moment

    def examine(self, screen):
        for width, height in SIZES:
            self.page.set_viewport_size({"width": width, "height": height})
            rendered(self.page)
            rendered(self.page)  # the timeline may change its height, and the view is then drawn again
            if problems := illegible(self.page):
                self.problems[f"{screen} at {width}"] = problems
        if folder := os.environ.get("SCREENSHOTS"):
            self.page.screenshot(path=Path(folder, "-".join(re.findall(r"\w+", screen.lower())) + ".png"))

    def examine_dialog(self, button, screen="", selector="dialog[open]"):
        click(self.page, button)
        self.page.wait_for_selector(selector)
        self.examine(f"dialog {screen or button}")
        self.page.keyboard.press("Escape")

    def examine_views(self, prefix):
        for view in self.page.evaluate("session.views.map(({ name }) => name)"):
            self.page.evaluate("(view) => session.show(view)", view)
            rendered(self.page)
            expect(self.page.locator("main h1").first).not_to_contain_text("…")
            self.examine(f"{prefix} {view}")


@pytest.fixture
def tour(page, url, home):
    page.emulate_media(reduced_motion="reduce")
    return Tour(page, url, home)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("html", "problems"),
    [
        ("<p style='width: 3em; overflow-wrap: anywhere'>replication</p>", ["replication / broken across lines"]),
        ("<p style='width: 3em'>an under-replicated partition</p>", []),
        ("<svg><text y=20>leader</text><text x=20 y=22>epoch</text></svg>", ["epoch / leader"]),
        ("<p>leader<b style='margin-left: -1em'>epoch</b></p>", ["epoch / leader"]),
        ("<svg><text y=20>leader</text><text y=36>epoch</text></svg>", []),
        ("<div style='height: 1lh; overflow: auto'>leader<br>scrolled</div><div>epoch</div>", []),
        ("<p>leader<b class=next-steps style='margin-left: -1em'>epoch</b></p>", []),
        ("<p class=next-steps>leader<b style='margin-left: -1em'>epoch</b></p>", ["epoch / leader"]),
        ("<button>undefined</button>", ["undefined / a missing value"]),
        ("<button title='NaN s'>wait</button>", ["NaN s / a missing value"]),
    ],
)
def test_detectors_find_a_fault_and_accept_its_correct_twin(page, html, problems):
    page.set_content(html)
    assert illegible(page) == problems


@pytest.mark.extended
def test_course(tour, page):
    tour.open("", ".chapters")
    tour.examine("home")
    for button in (
        "Help",
        "All lessons",
        "Incidents",
        "Browse scenarios",
        "Open a run",
        "Test my service",
        "Export progress",
    ):
        tour.examine_dialog(button)
    tour.open("search=why+was+my+record+lost", "main a")
    tour.examine("search")
    tour.open_run("batching", more="&predict=1")
    tour.examine("lesson question")
    page.locator("button.choice").first.click()
    advance(page)
    tour.examine("lesson moment")
    run_change(page)
    tour.examine("lesson change")
    advance(page)
    tour.examine("lesson finish")
    tour.open_run("keep-writing", more="&predict=1")
    tour.examine("exercise")
    tour.open("assignment=", ".assignments")
    tour.examine("assignments")
    tour.open("assignment=high-watermark", ".cm-content")
    tour.examine("assignment")
    run(page, WRONG["high-watermark"]["leader-only"][0])
    page.wait_for_selector("#harm")
    tour.examine("assignment failed")
    assert tour.problems == {}


@pytest.mark.extended
def test_missions_and_playground(tour):
    for name in MISSION_FOR_EACH_PICTURE:
        tour.open_playground(f"playground=mission&scenario={name}#t=2.5", "#goals")
        click(tour.page, "Show a hint")
        tour.examine(f"mission {name}")
    tour.examine_dialog("Help", "missions")
    tour.open_playground("playground=new#t=4", "#stage svg")
    tour.examine("playground")
    tour.examine_dialog("Help", "playground")
    tour.examine_dialog("Start over")
    assert tour.problems == {}


@pytest.mark.extended
def test_views_of_a_run(tour):
    tour.open_run("busy.yaml", BUSY, "#t=3.5")
    tour.examine_views("run")
    tour.examine_dialog("Break something", selector="[role=menuitem]")
    assert tour.problems == {}


@pytest.mark.extended
def test_experiments_and_results(tour, page):
    user = Experimenter(page)
    tour.open_run("loses.yaml", LOSES + VARIANT)
    user.settle()
    tour.examine("result")
    click(page, "Follow a lost record")
    tour.examine("lost record")
    click(page, "Follow its messages")
    expect(page.locator("#headline")).not_to_contain_text("…")
    tour.examine("messages of a lost record")
    tour.open_run("loses.yaml", more="&b-scenario=loses.yaml&b-variant=wait-for-all")
    tour.examine("result of a comparison")
    page.locator("#watch").click()
    tour.examine("comparison")
    tour.open_run("small.yaml", ONE_OF_TWO)
    tour.examine_dialog("Why?", "why", "dialog :text('Save these as variants')")
    tour.open_run("poison-record")
    expect(page.locator("main")).not_to_contain_text("Running it with the fix")
    tour.examine("result of an incident")
    tour.open_run("starter")
    user.enter("Run: duration", "3s")
    user.enter("Producer shop: acks", "1, all")
    user.run_sweep()
    tour.examine("result of a sweep")
    for button in ("+ Fault", "+ Setting"):
        tour.examine_dialog(button, button[2:], ":popover-open, dialog[open]")
    user.press("Edit as YAML")
    tour.examine("experiment as yaml")
    assert tour.problems == {}


@pytest.mark.extended
def test_console_of_a_running_cluster(tour, page):
    with running_cluster("--sample"):
        tour.open("cluster=default#view=messages", ".messages tbody tr")
        page.locator(".messages tbody tr").first.click()
        tour.examine("live record")
        for button in ("Move a group to here…", "Send a record", "New topic", "Configs"):
            tour.examine_dialog(button)
        tour.examine_views("live")
        tour.examine_dialog("Save as scenario")
    assert tour.problems == {}
