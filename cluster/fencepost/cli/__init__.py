"""The entry point: finds a command, and turns errors into messages and exit codes.

Standard output is for data and standard error for messages. Only the requested command is imported, so that `fencepost
ps` stays fast.

Exit codes: 0 as expected, 1 a verdict differs, 2 usage, 3 inconclusive, 4 could not start or continue, 130 interrupted.
"""

from __future__ import annotations

import gc
import importlib
import os
import sys
from collections.abc import Collection
from contextlib import suppress
from io import TextIOWrapper
from types import ModuleType
from typing import NoReturn, cast

__all__ = ["main"]

_COULD_NOT_START = 4
_INTERRUPTED = 130
_COLLECTOR_THRESHOLD = 200_000  # modules and traces live until exit, so frequent collections find nothing
_RUN_COLLECTOR_THRESHOLD = 1_000_000  # a usual run ends before the first collection
_MODULES = {"break": "break_", "import": "import_"}  # a keyword cannot be imported by name


def main() -> None:
    """Run the command line and exit."""
    try:
        code = _begin(sys.argv[1:])
        gc.freeze()  # skip the collections at exit
        sys.exit(code)
    except KeyboardInterrupt:  # while modules are loaded, too
        _leave()
    except Exception as error:
        if not _is_interrupt(error):
            raise
        _leave()


def _is_interrupt(error: BaseException) -> bool:
    """Whether Ctrl-C is behind an error: it came while a class was made, and Python calls that a RuntimeError."""
    return isinstance(error.__cause__, KeyboardInterrupt)


def _leave() -> NoReturn:
    """End an interrupted process: all is healed and closed by now, and what a simulation left half done would chat."""
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError):  # the reader may be gone, interrupted as we are
            stream.flush()
    os._exit(_INTERRUPTED)


def _begin(arguments: list[str]) -> int:
    """Do what must come before anything is loaded, then run the command."""
    gc.set_threshold(_RUN_COLLECTOR_THRESHOLD if arguments[:1] == ["run"] else _COLLECTOR_THRESHOLD)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):  # it may have no sign for ✔; a file must not lose what users wrote
            stream.reconfigure(errors="replace" if stream.isatty() else "backslashreplace")
    os.environ.setdefault("GRPC_VERBOSITY", "ERROR")  # or it chats about peers that went away
    # kio registers strategies with Hypothesis wherever that is installed, which takes long and leaves a folder behind.
    sys.modules.setdefault("hypothesis", cast(ModuleType, None))
    if sys.dont_write_bytecode:  # as some shells have it: compiling again takes longer than all the rest
        launcher = importlib.import_module("fencepost.runtime.python_process")
        sys.pycache_prefix = sys.pycache_prefix or str(launcher.compiled_code_directory())
        sys.dont_write_bytecode = False
    if arguments[:1] == ["up"] and "--help" not in arguments:
        prestart = importlib.import_module("fencepost.cli.clusters.prestart")
        if {"-d", "--detach"} & {*arguments}:
            prestart.detach()
        # The nodes' code loads in another process while this one still loads its own.
        prestart.start()
    return _run(arguments)


def _run(arguments: list[str]) -> int:
    import typer

    from fencepost.cli.command_list import COMMANDS, CommandList, root
    from fencepost.cli.show import say_wrong
    from fencepost.lab.errors import LabError

    app = typer.Typer(
        name="fencepost",
        cls=CommandList,
        no_args_is_help=True,
        add_completion=True,
        rich_markup_mode=None,
        pretty_exceptions_enable=False,
    )

    app.callback()(root)
    for name in _commands_to_load(arguments, COMMANDS):
        _module(COMMANDS[name].folder, name).register(app)
    try:
        app(args=arguments, prog_name="fencepost")
    except SystemExit as stop:
        if isinstance(stop.__context__, BrokenPipeError):  # the reader went away, as in `fencepost logs | head`
            return 0
        return stop.code if isinstance(stop.code, int) else 1
    except LabError as error:
        say_wrong(f"fencepost: {error.cause}\n{error.remedy}")
        return error.exit_code
    except OSError as error:  # a disk or a network that refuses is no bug of ours
        typer.echo(f"fencepost: {error.strerror or error}: {error.filename or 'operating system error'}.", err=True)
        return _COULD_NOT_START
    except Exception as error:  # a bug: told whole, and never with the exit code of a verdict
        if _is_interrupt(error):
            raise
        import traceback

        traceback.print_exc()
        typer.echo("fencepost: This is a bug in Fencepost. Please report it with the traceback above.", err=True)
        return _COULD_NOT_START
    return 0


def _commands_to_load(arguments: list[str], names: Collection[str]) -> Collection[str]:
    """Shell completion and the suggestions for a misspelled command need all commands."""
    if arguments and arguments[0] in names:
        return arguments[:1]
    return () if arguments[:1] in (["--help"], ["--version"]) else names


def _module(folder: str, name: str) -> ModuleType:
    return importlib.import_module(f"fencepost.cli.{folder}.{_MODULES.get(name, name.replace('-', '_'))}")
