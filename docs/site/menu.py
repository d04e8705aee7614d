"""MkDocs hook: builds the site's menu from the tables of index.md, so that both group the pages alike."""

from __future__ import annotations

import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig

INDEX = "index.md"
PAGE_LINK = re.compile(r"\]\(([\w/-]+\.md)")


def on_config(config: MkDocsConfig) -> MkDocsConfig:
    """Give each section a menu of its guides, and a submenu of its reference pages."""
    guides: dict[str, list[str]] = {}
    references: dict[str, list[str]] = {}
    for page, section in first_sections((Path(config.docs_dir) / INDEX).read_text()).items():
        menus = references if page.startswith("reference/") else guides
        menus.setdefault(section, []).append(page)
    config.nav = [{"Home": INDEX}, *entries(guides), {"Reference": entries(references)}]
    return config


def first_sections(index: str) -> dict[str, str]:
    """Return, for each page, the heading of the first section that links to it."""
    sections: dict[str, str] = {}
    for section in index.split("\n## ")[1:]:
        heading, _, table = section.partition("\n")
        for page in PAGE_LINK.findall(table):
            sections.setdefault(page, heading)
    return sections


def entries(menus: dict[str, list[str]]) -> list[dict[str, list[str]]]:
    """MkDocs takes each menu as a mapping with one key."""
    return [{heading: pages} for heading, pages in menus.items()]
