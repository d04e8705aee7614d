"""Takes the manual's screenshots of the web UI, with Chromium."""

import io
import re
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from PIL import Image
from playwright.sync_api import expect
from tests.ui.exported_site import TIMEOUT_MS, browser_page

from fencepost.base.units import US_PER_SECOND
from fencepost.ui.playground.experiment import Action, Experiment
from fencepost.ui.playground.link import encode_link
from fencepost.ui.playground.stage import ExperimentSetup

_FENCEPOST = (sys.executable, "-m", "fencepost")
_SETTLE_MS = 1500


def draw_all(folder: Path) -> None:
    """Write one PNG for each function below. The cluster and the lessons' progress are in `FENCEPOST_HOME`."""
    with browser_page() as page:
        page.set_viewport_size({"width": 1366, "height": 768})
        page.emulate_media(reduced_motion="reduce")
        with _served() as url:
            for draw in (playground, web_ui_mission, web_ui_result, web_ui_compare, web_ui_lesson):
                _save(page, draw, url, folder)
        with _sample_cluster(), _served("--cluster", "default") as url:
            for draw in (web_ui_messages, web_ui_cluster):
                _save(page, draw, url, folder)


def playground(page, url):
    actions = [Action(4 * US_PER_SECOND, "acks", ("p1", "1")), Action(12 * US_PER_SECOND, "split", ("b1", "p1"))]
    page.goto(f"{url}&playground={encode_link(Experiment(ExperimentSetup(), actions))}")
    expect(page.locator("#headline")).to_contain_text("cut off", timeout=TIMEOUT_MS)
    if _button(page, "Play").is_visible():
        _button(page, "Play").click()
    expect(page.locator("#headline")).to_contain_text(re.compile(r"\d\d records will be lost"), timeout=TIMEOUT_MS)
    _button(page, "Pause").click()


def web_ui_mission(page, url):
    page.goto(f"{url}&playground=mission&scenario=charge-twice")
    _button(page, "Show a hint").click()
    page.wait_for_timeout(7000)
    _button(page, "Pause").click()


def web_ui_result(page, url):
    page.goto(f"{url}&scenario=leader-crash-acks-all&variant=acks-1&seed=1")
    page.wait_for_selector(".verdict")


def web_ui_compare(page, url):
    page.goto(f"{url}&scenario=leader-crash-acks-all&variant=acks-1&seed=1#view=partition")
    page.wait_for_function("() => globalThis.session?.player.isComplete")
    page.locator("[data-target=p1]").click()
    page.get_by_role("menuitem", name="Wait for all").click()
    page.wait_for_selector("#figures")


def web_ui_lesson(page, url):
    page.goto(url)
    page.get_by_role("link", name=re.compile("^(Start|Continue): ")).click()
    page.locator("button.choice").first.wait_for()


def web_ui_messages(page, url):
    page.goto(url)
    page.get_by_text("Group billing").wait_for()
    page.wait_for_timeout(8000)
    _button(page, "Topics").click()
    page.get_by_role("searchbox").fill("c-20")
    page.locator(".messages tbody tr mark").first.click()


def web_ui_cluster(page, url):
    page.goto(url)
    page.get_by_text("Group billing").wait_for()
    _run("break", "kill", "leader(orders-0)")
    page.get_by_text("no replica to spare").wait_for()
    page.wait_for_timeout(4000)


def _button(page, name):
    return page.get_by_role("button", name=name, exact=True)


def _save(page, draw, url, folder):
    """A palette of 256 colors makes a screenshot less than half as large."""
    draw(page, url)
    page.mouse.move(0, 0)
    page.wait_for_timeout(_SETTLE_MS)
    image = Image.open(io.BytesIO(page.screenshot())).convert("RGB").quantize(dither=Image.Dither.NONE)
    image.save(folder / f"{draw.__name__.replace('_', '-')}.png", optimize=True)


def _run(*arguments):
    subprocess.run([*_FENCEPOST, *arguments], check=True, capture_output=True)


@contextmanager
def _sample_cluster():
    _run("up", "-d", "--sample", "--port", "0")
    try:
        yield
    finally:
        _run("down", "--purge")


@contextmanager
def _served(*arguments):
    with subprocess.Popen([*_FENCEPOST, "ui", *arguments], stdout=subprocess.PIPE, text=True) as server:
        try:
            yield server.stdout.readline().strip()
        finally:
            server.send_signal(signal.SIGINT)
