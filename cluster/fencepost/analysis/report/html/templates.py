"""The Jinja environment of the HTML and SVG that must work without scripts: notebooks, plots and service tests."""

from __future__ import annotations

from importlib.resources import files
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from jinja2 import Environment


def environment(package: str) -> Environment:
    """Return an environment that loads templates from the `templates` folder of a package, and escapes all values."""
    import jinja2  # noqa: PLC0415 - most importers render nothing

    return jinja2.Environment(
        loader=jinja2.FunctionLoader(lambda name: files(package).joinpath("templates", name).read_text("utf-8")),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
