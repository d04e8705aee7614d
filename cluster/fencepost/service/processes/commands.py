"""Run a command that is expected to finish, such as a set-up command, and report its output if it fails."""

from __future__ import annotations

from contextlib import AsyncExitStack, ExitStack
from tempfile import TemporaryFile
from typing import NamedTuple

from fencepost.base.plain_text import shown
from fencepost.lab.errors import LabError
from fencepost.service.processes.masking import NO_MASK, Mask
from fencepost.service.processes.process import Launch, ProcessTree

_TAIL_LINES = 10


class Completed(NamedTuple):
    """`status` is None if the command was killed after `timeout_s`."""

    status: int | None
    stdout: str
    stderr: str
    timeout_s: float
    mask: Mask = NO_MASK

    def error(self, subject: str, remedy: str) -> LabError:
        """Return an error that ends with the command's output."""
        late = f"did not finish within {self.timeout_s:g} s"
        outcome = late if self.status is None else f"failed with status {self.status}"
        output = self.mask.in_text(f"{self.stdout}\n{self.stderr}")
        return LabError(with_output(f"{subject} {outcome}.", output), remedy)

    def checked(self, subject: str, remedy: str) -> str:
        """Return the standard output. Raises LabError if the command failed."""
        if self.status != 0:
            raise self.error(subject, remedy)
        return self.stdout


def with_output(cause: str, output: str) -> str:
    """Append the last lines of some output, safe for a terminal."""
    lines = [shown(line.expandtabs(4), 300) for line in output.splitlines() if line.strip()]
    return "\n  | ".join([cause, *lines[-_TAIL_LINES:]])


async def run_command(
    launch: Launch, timeout_s: float, *, data: bytes = b"", keep_until: AsyncExitStack | None = None
) -> Completed:
    """Run a command with `data` as its standard input. Raises LabError if it cannot be executed.

    What it leaves running in the background is killed, at once or when `keep_until` closes.
    """
    with TemporaryFile() as stdin, TemporaryFile() as stdout, TemporaryFile() as stderr, ExitStack() as own:
        stdin.write(data)
        stdin.seek(0)
        tree = ProcessTree(launch, stdout, stderr, stdin)
        (keep_until or own).callback(tree.close)
        await tree.wait(timeout_s)
        for stream in (stdout, stderr):
            stream.seek(0)
        out, err = (stream.read().decode(errors="replace") for stream in (stdout, stderr))
        return Completed(tree.status, out, err, timeout_s, launch.mask)
