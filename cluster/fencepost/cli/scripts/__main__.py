"""`python -m fencepost.cli.scripts kafka-topics --list ...` runs one script."""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Sequence
from typing import Any

import typer

from fencepost.cli import exit_code_of, main
from fencepost.cli.command_list import CommandList, root
from fencepost.cli.scripts.names import SCRIPTS
from fencepost.cli.scripts.servers import save_zookeeper_user
from fencepost.cli.servers.container_health import note_job
from fencepost.cli.show import say
from fencepost.cli.tools.kafka_options import BROKER_WAIT

_BROKER_WAIT_MS = 60_000
"""Kafka's `default.api.timeout.ms`. Init jobs rely on `kafka-topics --list` to block until the cluster has started."""


def run_script(arguments: list[str]) -> int:
    """Run the script that the first argument names, and return its exit code."""
    script, *words = arguments
    if "--version" in words:
        from fencepost.lab.targets.kafka.distribution import VERSION

        typer.echo(VERSION)
        return 0
    note_job()
    os.environ.setdefault(BROKER_WAIT, str(_BROKER_WAIT_MS))
    app = typer.Typer(cls=CommandList, add_completion=False, rich_markup_mode=None, pretty_exceptions_enable=False)
    app.callback()(root)
    importlib.import_module(f"fencepost.cli.{SCRIPTS[script]}").register(app)
    group: Any = typer.main.get_command(app)
    name = script.removeprefix("kafka-")
    command = group.commands[name]

    def run() -> None:
        if script == "kafka-configs" and save_zookeeper_user(words):
            return
        full = _with_full_options(words, command)
        sys.argv[1:] = [name, *full]  # a tool may run its command line again in a child
        if SCRIPTS[script].startswith("tools."):
            group([name, *full], "fencepost")
        else:
            command(full, script)

    return exit_code_of(run)


def _with_full_options(words: Sequence[str], command: Any) -> list[str]:
    """Expand what Kafka's parser also accepts: a unique prefix such as `--partition`, and one dash as in `-list`.

    That parser also ignores stray words, such as the blank that a backslash leaves in a folded YAML string.
    """
    has_only_options = not hasattr(command, "commands") and all(
        parameter.opts[0][0] == "-" for parameter in command.params
    )
    options = {name: option for option in command.params for name in option.opts if name.startswith("-")}
    valued = {"--zookeeper", *(name for name, option in options.items() if not option.is_flag)}
    expanded: list[str] = []
    for word in words:
        follows_valued_option = bool(expanded) and expanded[-1] in valued
        if has_only_options and not follows_valued_option and not word.startswith("-") and "=" not in word:
            say(f"Warning: {word!r} belongs to no option, and is ignored.")
            continue
        given, equals, value = word.partition("=")
        prefix = f"--{given.lstrip('-')}"
        matches = [name for name in (given, prefix) if name in options] or [
            name for name in options if name.startswith(prefix)
        ]
        is_option = word.startswith("-") and prefix != "--" and not follows_valued_option
        expanded.append(matches[0] + equals + value if is_option and len(matches) == 1 else word)
    return expanded


if __name__ == "__main__":
    main(run_script)
