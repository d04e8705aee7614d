"""Regenerate docs/pictures from the product: `python -m tests.pictures`. The screenshots need Chromium."""

import asyncio
import os
import tempfile

from tests.doubles.manual import DOCS
from tests.pictures import screenshots, top_frames

if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        os.environ["FENCEPOST_HOME"] = home
        asyncio.run(top_frames.draw_all(DOCS / "pictures"))
        screenshots.draw_all(DOCS / "pictures")
