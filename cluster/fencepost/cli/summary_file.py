"""The option `--summary FILE` of `run`, `test` and `tune`."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer
from typer.core import TyperCommand

from fencepost.lab.output_files import (
    append_named,
    is_signed,
    reject_input,
    require_places,
    require_replaceable,
    write_signed,
)

if TYPE_CHECKING:
    from fencepost.analysis.report.markdown import MarkdownSummary
    from fencepost.scenario import Document

SummaryOption = Annotated[
    Path | None,
    typer.Option(
        "--summary",
        metavar="FILE",
        dir_okay=False,
        help="Write the answer as Markdown, for a pull request. $GITHUB_STEP_SUMMARY is appended to.",
    ),
]

_UNFINISHED = "**No result.** The command has not finished.\n"
_WITHOUT_VERDICT = frozenset({"--help", "--list", "--init", "--copy-suite", "--copy-example"})


class SummaryCommand(TyperCommand):
    """A command that withdraws its earlier summary first, because even the parser may reject the command line."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Withdraw the summary, and reject an empty path, which would otherwise stand for the current folder."""
        if not ctx.resilient_parsing:  # shell completion
            self.withdraw_named_summary(ctx, args)
            parameters = self._parameters(ctx)
            for name, value in self._options(ctx, args).items():
                if value == "" and name in parameters and parameters[name].metavar in ("FILE", "DIR"):
                    raise typer.BadParameter("The value is empty. Give a path, or omit the option.", ctx, None, name)
        return super().parse_args(ctx, args)

    def withdraw_named_summary(self, ctx: Any, args: list[str]) -> None:
        """Withdraw the summary that a command line names, if the command would write one."""
        given = self._options(ctx, args)
        if (summary := given.get("--summary")) and _WITHOUT_VERDICT.isdisjoint(given):
            withdraw_summary(Path(summary))

    def _parameters(self, ctx: Any) -> dict[str, Any]:
        return {name: one for one in self.get_params(ctx) for name in (*one.opts, *one.secondary_opts)}

    def _options(self, ctx: Any, args: list[str]) -> dict[str, str | None]:
        return dict(_given_options(args, self._parameters(ctx), ends_at_argument=not ctx.allow_interspersed_args))


def _given_options(
    words: list[str], parameters: Mapping[str, Any], *, ends_at_argument: bool
) -> Iterator[tuple[str, str | None]]:
    """Yield the options of a command line that may be invalid, with their values. Those of a program are left out.

    Unlike the parser, this finds `--summary` after an option that lacks its value, as in `--seeds $UNSET --summary F`.
    """
    if "--" in words:
        words, ends_at_argument = words[: words.index("--")], False
    awaiting = None  # the option to which the next word belongs
    for word in words:
        if word.startswith("--"):
            name, equals, value = word.partition("=")
            yield name, value if equals else None
            is_flag = name in parameters and parameters[name].is_flag
            awaiting = None if equals or is_flag else name
        elif awaiting is not None:
            yield awaiting, word
            awaiting = None
        elif ends_at_argument and not word.startswith("-"):
            return


def withdraw_summary(path: Path) -> None:
    """Replace an earlier summary, so that an error leaves no old PASS behind. Any other file stays as it is."""
    if not _is_step_summary(path) and is_signed(path):
        write_signed(path, _UNFINISHED)


def prepare_summary(path: Path | None, folder: Path | None = None, patterns: Collection[str] = ()) -> None:
    """Check the file after the inputs have been read, and before the work starts. Raises LabError (usage).

    `folder` and `patterns` are the command's other output, as for `require_places`.
    """
    if path is None:
        return
    require_places([path], folder, patterns)
    if _is_step_summary(path):
        reject_input(path)
    else:
        require_replaceable(path)


def write_summary(path: Path, summary: MarkdownSummary, programs: Iterable[Document] = ()) -> None:
    """Write a summary, with the secrets of some programs masked. Raises LabError (usage)."""
    from fencepost.service.processes.masking import Mask

    masks = [Mask.for_pages(program) for program in programs]

    def masked(text: str) -> str:
        for mask in masks:
            text = mask.in_text(text)
        return text

    markdown = summary.markdown(masked)
    if _is_step_summary(path):
        append_named(path, f"\n\n{markdown}\n")  # blank lines separate it from what other commands write
    else:
        write_signed(path, markdown)


def _is_step_summary(path: Path) -> bool:
    of_step = os.environ.get("GITHUB_STEP_SUMMARY", "")
    return bool(of_step) and os.path.realpath(path) == os.path.realpath(of_step)
