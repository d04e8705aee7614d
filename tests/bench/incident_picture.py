"""`python -m tests.bench.incident_picture`: how much the run of a fix delays an incident's first picture.

Each incident is opened in turns with its fix, and with the request for the fix blocked. Every opening has a new server,
so that no run is cached.
"""

from __future__ import annotations

import re
import statistics
import sys
import tempfile
import time
from pathlib import Path

from playwright.sync_api import Page
from tests.ui.exported_site import browser_page
from tests.ui.ui_server import served

INCIDENTS = ("replica-catch-up", "poison-record", "topic-recreated")
RATIO_MAX = 1.1
_FIX_REQUEST = re.compile(r"api/watch.*variant=fix")


def first_picture_s(page: Page, name: str, *, runs_fix: bool) -> float:
    page.unroute(_FIX_REQUEST)
    page.route(_FIX_REQUEST, lambda route: route.continue_() if runs_fix else route.abort())
    with tempfile.TemporaryDirectory() as here, served(Path(here)) as url:
        began_s = time.perf_counter()
        page.goto(f"{url}&scenario={name}")
        page.wait_for_function("() => document.querySelector('.incident-picture svg')")
        elapsed_s = time.perf_counter() - began_s
        page.goto("about:blank")
    return elapsed_s


def main() -> int:
    ratios = []
    with browser_page() as page:
        for name in INCIDENTS:
            with_fix_s, alone_s = (first_picture_s(page, name, runs_fix=runs_fix) for runs_fix in (True, False))
            print(f"{name}: {with_fix_s:.2f} s, and {alone_s:.2f} s without the fix")
            ratios.append(with_fix_s / alone_s)
    ratio = statistics.median(ratios)
    print(f"first picture: {ratio:.2f}× as long with the fix (target: at most {RATIO_MAX:g})")
    return int(ratio > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
