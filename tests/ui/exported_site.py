"""Serves an exported site from a plain file server, and runs jobs in its simulator."""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import Any

from playwright.sync_api import Browser, Page, sync_playwright

_BROWSERS = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
CHROMIUM = next(filter(None, map(shutil.which, _BROWSERS)), None)
"""The headless shell is the same engine without the browser's own interface, which costs CPU time for each page."""

TIMEOUT_MS = 180_000

_RUN_JOB = """async ([name, parameters, timeoutMs]) => {
  const { startJob } = await import("app/backend.js");
  return new Promise((resolve) =>
    startJob(name, parameters, (message) => (message.end || message.error) && resolve(message), { timeoutMs }));
}"""


class _QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, *_: Any) -> None:
        pass


def shared_site(tmp_path_factory) -> Path:
    """A site with the playground, a lesson and an exercise. It is exported once for all workers of a test run."""
    folder = tmp_path_factory.getbasetemp()
    site = (folder.parent if "PYTEST_XDIST_WORKER" in os.environ else folder) / "shared" / "site"
    site.parent.mkdir(exist_ok=True)
    with site.with_name("lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not site.exists():
            command = [sys.executable, "-m", "fencepost", "export", "partial", "--playground"]
            command += ["--only", "leader-crash", "--only", "each-order-once"]
            done = subprocess.run(command, cwd=site.parent, capture_output=True, text=True, check=False)
            assert done.returncode == 0, done.stderr
            site.with_name("partial").rename(site)
    return site


@contextmanager
def served(site: Path) -> Iterator[str]:
    """Yield the site's URL. It has a path, as on GitHub Pages."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(_QuietHandler, directory=site.parent)) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/{site.name}/"
        finally:
            server.shutdown()


@contextmanager
def launched_browser() -> Iterator[Browser]:
    with sync_playwright() as playwright, playwright.chromium.launch(executable_path=CHROMIUM) as browser:
        yield browser


@contextmanager
def new_page(browser: Browser) -> Iterator[Page]:
    """Yield a page with its own storage and cache."""
    with browser.new_context(viewport={"width": 1400, "height": 850}) as context:
        page = context.new_page()
        page.set_default_timeout(TIMEOUT_MS)
        yield page


@contextmanager
def browser_page() -> Iterator[Page]:
    with launched_browser() as browser, new_page(browser) as page:
        yield page


def run_job(page: Page, name: str, arguments: dict[str, Any], timeout_ms: int = 0) -> dict[str, Any]:
    """Return the last message of a job."""
    return page.evaluate(_RUN_JOB, [name, arguments, timeout_ms])
