"""The limits on waits that the user gives an import, and the checks that they become."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from fencepost.importer.notes import Notes
from fencepost.scenario.language.planning.standard_failures import time_text

ONLY_CRASHES = (
    "The waits are those of a crash, and a silent broker can cause much longer ones. "
    "To try that too, import with --max-write-wait and --max-read-wait"
)


class LimitCheck(NamedTuple):
    """A limit on the delay of `subject`, which is a producer or `group:NAME`."""

    id: str
    subject: str
    limit_us: int

    @property
    def check(self) -> dict[str, str]:
        """Its entry in `expect`."""
        return {"id": self.id, "finally": f"delay({self.subject}) <= {time_text(self.limit_us)}"}


@dataclass(frozen=True)
class WaitLimits:
    """How long after its send a record may be acknowledged, and processed. None is no limit."""

    write_us: int | None = None
    read_us: int | None = None

    @property
    def are_stated(self) -> bool:
        """Whether there is any."""
        return self.write_us is not None or self.read_us is not None

    def checks(self, clients: Mapping[str, Mapping[str, Any]], notes: Notes) -> Iterator[LimitCheck]:
        """Yield a check for each producer and each group, named after its first client."""
        groups = set()
        for name, keys in clients.items():
            if self.write_us is not None and keys.get("acks") == 0:
                notes.assume("--max-write-wait does not apply with acks=0, which awaits no acknowledgement", name)
            elif self.write_us is not None and "produce" in keys:
                yield LimitCheck(name, name, self.write_us)
            elif self.read_us is not None and "group" in keys and keys["group"] not in groups:
                groups.add(keys["group"])
                yield LimitCheck(name, f"group:{keys['group']}", self.read_us)
