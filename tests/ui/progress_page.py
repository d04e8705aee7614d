"""Operates the pages that save a student's work."""

import pytest
from tests.ui.exported_site import CHROMIUM

pytestmark = [
    pytest.mark.thorough,
    pytest.mark.live,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]


@pytest.fixture(autouse=True)
def reset(home):
    (home / "learned.json").unlink(missing_ok=True)


def wait_until_saved(page):
    page.wait_for_function("() => !Object.keys(localStorage).some((key) => key.startsWith('fencepost-unsent'))")
