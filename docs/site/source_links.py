"""MkDocs hook: copies the source files that pages link to into the site, so that those links work there too."""

from __future__ import annotations

import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).resolve().parents[2]
SOURCE_LINK = re.compile(r"\]\(\.\./(\.\./)?((?:cluster|tests)/[\w/]+\.(?:py|go|java|test\.mjs|yaml|md))\)")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the linked files as `.txt`, which browsers display. A missing file is reported as a broken link."""
    paths = {path for page in files.documentation_pages() for _, path in SOURCE_LINK.findall(page.content_string)}
    for path in sorted(paths):
        if (ROOT / path).is_file():
            files.append(File.generated(config, f"{path}.txt", abs_src_path=str(ROOT / path)))
    return files


def on_page_markdown(markdown: str, **_: object) -> str:
    """Point the links at the copies."""
    return SOURCE_LINK.sub(r"](\1\2.txt)", markdown)
