"""The Result page of an incident."""

from __future__ import annotations

from pathlib import Path

import pytest
from playwright.sync_api import expect
from tests.ui.exported_site import CHROMIUM, browser_page
from tests.ui.test_page_in_browser import served


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH")
def test_incident_shows_its_cause_and_runs_beside_its_fix(tmp_path: Path) -> None:
    with served(tmp_path) as url, browser_page() as page:
        page.goto(f"{url}&scenario=replicas-in-one-zone")
        expect(page.locator("#incident")).to_contain_text("A reassignment ignored racks")
        expect(page.locator("#moment-title")).to_contain_text("Rack a is down")
        page.get_by_role("button", name="Compare with the fix").click()
        expect(page.locator("#results")).to_contain_text("passed")
        expect(page.locator("#incident")).to_contain_text("Fix in this run")
