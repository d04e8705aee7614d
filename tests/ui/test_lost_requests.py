"""The page in a browser that aborts requests, as Chromium does when a network interface changes."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, Route, expect
from tests.ui.experiment_samples import OWN
from tests.ui.exported_site import CHROMIUM, launched_browser, new_page
from tests.ui.live_cluster import running_cluster

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

# Playwright cannot abort a response halfway. This breaks the first sweep after its first table, and holds the second
# one before its first table until the test calls `resume`.
_BREAK_SWEEP = r"""{
  const realFetch = fetch, resumed = new Promise((resolve) => { window.resume = resolve; });
  let sweeps = 0;
  window.fetch = async (path, options) => {
    const response = await realFetch(path, options);
    if (!options?.body?.includes('"job":"sweep"')) return response;
    const lines = (await response.text()).split(/(?<=\n)/), isFirst = ++sweeps === 1;
    const broken = new Promise((resolve) => { window.breakSweep = resolve; });
    return new Response(new ReadableStream({ async start(stream) {
      const send = (part) => stream.enqueue(new TextEncoder().encode(part.join("")));
      send(lines.splice(0, isFirst ? 2 : 1));
      if (isFirst) return broken.then(() => stream.error(new TypeError("network error")));
      await resumed;
      send(lines);
      stream.close();
    } }));
  };
}"""


@pytest.fixture(scope="module", autouse=True)
def _own_scenario(home: Path) -> None:
    (home / "own.yaml").write_text(OWN)


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with launched_browser() as launched:
        yield launched


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    with new_page(browser) as opened:
        yield opened


def lose(page: Page, pattern: str, times: int = 1, error: str = "failed") -> list[str]:
    """Abort the next requests that match. Returns a list that collects their URLs."""
    lost: list[str] = []

    def abort(route: Route) -> None:
        lost.append(route.request.url)
        route.abort(error)

    page.route(pattern, abort, times=times)
    return lost


@pytest.mark.extended
def test_page_retries_its_load_and_then_says_what_happened(page: Page, url: str) -> None:
    scripts = lose(page, "**/main.js", times=4)
    page.goto(url, wait_until="commit")
    expect(page.get_by_role("alertdialog")).to_contain_text("did not load in 4 attempts")
    assert len(scripts) == 4

    modules, libraries = lose(page, "**/draw/dom.js"), lose(page, "**/api/library")
    page.reload(wait_until="commit")
    expect(page.get_by_role("link", name="New experiment")).to_be_visible()
    expect(page.locator("a[href*='own.yaml']").first).to_be_attached()
    assert modules and libraries

    stylesheets = lose(page, "**/page.css")
    page.reload(wait_until="commit")
    expect(page.locator("body")).to_have_css("display", "grid")
    assert stylesheets


def test_sweep_keeps_its_rows_and_finishes_after_lost_requests(page: Page, url: str) -> None:
    jobs = lose(page, "**/api/jobs", times=2)
    page.add_init_script(_BREAK_SWEEP)
    page.goto(f"{url}&scenario=own.yaml&seeds=2")
    expect(page.locator("#results")).to_contain_text("passed")
    page.evaluate("breakSweep()")
    expect(page.locator("#experiment-status")).to_contain_text("1 of 2 runs finished. Repeating them")
    page.evaluate("resume()")
    expect(page.locator("#results")).to_contain_text("2 passed")
    expect(page.locator("#selected-run")).to_be_visible()
    assert len(jobs) == 2


@pytest.mark.extended
def test_live_page_reconnects_and_does_not_repeat_a_fault(
    page: Page, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    statuses: list[int] = []

    def lose_response(route: Route) -> None:
        statuses.append(route.fetch().status)
        route.abort()

    with running_cluster("--ui") as (_, url):
        failed, cancelled = lose(page, "**/api/watch*"), lose(page, "**/api/watch*", error="aborted")
        page.route("**/break", lose_response)
        page.goto(f"{url}#view=cluster")
        expect(page.locator("#headline")).to_contain_text("The cluster is ready")
        page.locator("[data-target=b2]").click()
        page.get_by_role("menuitem", name="Kill the process dies").click()
        expect(page.get_by_text("Check whether the request took effect")).to_be_visible()
        expect(page.locator("#headline")).to_contain_text("b2 is down")
    assert failed and cancelled
    assert statuses == [200]
