"""`fencepost dump-log`: prints a partition's files, with kafka-dump-log's flags and output."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from fencepost.cli.show import say
from fencepost.tools.errors import usage

FilesOption = Annotated[str | None, typer.Option(help="Files to dump: file,file.", metavar="LIST")]
DataOption = Annotated[bool, typer.Option("--print-data-log", help="Show every record, keys and values.")]
DeepOption = Annotated[bool, typer.Option("--deep-iteration", help="Show every record, without keys and values.")]
SkipOption = Annotated[bool, typer.Option("--skip-record-metadata", help="Show only the keys and values of records.")]
VerifyOption = Annotated[bool, typer.Option("--verify-index-only", help="Verify indexes without printing them.")]
SanityOption = Annotated[bool, typer.Option("--index-sanity-check", help="Verify indexes, and say which passed.")]
BytesOption = Annotated[int | None, typer.Option(help="Maximum number of bytes to read from a log.", min=1)]
SizeOption = Annotated[int | None, typer.Option(help="Has no effect: batches may have any size.")]


def register(app: typer.Typer) -> None:
    app.command("dump-log")(dump_log)


def dump_log(
    *,
    files: FilesOption = None,
    print_data_log: DataOption = False,
    deep_iteration: DeepOption = False,
    skip_record_metadata: SkipOption = False,
    verify_index_only: VerifyOption = False,
    index_sanity_check: SanityOption = False,
    max_bytes: BytesOption = None,
    max_message_size: SizeOption = None,
) -> None:
    """Print segments, indexes and producer snapshots, as kafka-dump-log does."""
    from fencepost.tools.records.log_dump import BYTES_MAX, DumpOptions, dump_file

    if not files:
        raise usage(
            'Missing required argument "[files]"', "Name segments: --files .../orders-0/00000000000000000000.log"
        )
    options = DumpOptions(
        with_records=deep_iteration or print_data_log,
        with_data=print_data_log,
        skip_metadata=skip_record_metadata,
        bytes_max=BYTES_MAX if max_bytes is None else max_bytes,
        verify_only=verify_index_only or index_sanity_check,
        confirms=index_sanity_check,
    )
    errors = []
    for name in files.split(","):
        for is_error, line in dump_file(Path(name.strip()), options):
            if is_error:
                errors.append(line)
            else:
                typer.echo(line)
    for line in errors:  # last, so that they do not scroll away
        say(line)
