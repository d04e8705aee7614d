"""The Jinja environment of all HTML reports, which share `header.html` and `report.css`."""

from __future__ import annotations

from importlib.resources import files
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from jinja2 import Environment

_SHARED = "fencepost.analysis.report"


def source(name: str, package: str | None = None) -> str:
    """Return a file from the `templates` folder of `package`, or else from the shared one."""
    own = files(package or _SHARED).joinpath("templates", name)
    return (own if own.is_file() else files(_SHARED).joinpath("templates", name)).read_text(encoding="utf-8")


def environment(package: str | None = None) -> Environment:
    """Return an environment that loads templates with `source`, and escapes all values."""
    import jinja2  # noqa: PLC0415 - most importers render nothing

    return jinja2.Environment(
        loader=jinja2.FunctionLoader(lambda name: source(name, package)),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
