"""What the web UI shows, as URL parameters. A simulated run is repeated from them, so its link opens anywhere.

run=runs/leader-crash-acks-all/20260102-030405-1        the folder of a saved run
scenario=leader-crash-acks-all&variant=acks-1&seed=1    a simulated run of a scenario, by name or file
    &set=clients/p1/acks=all                            with a changed value
    &then={at: 12.5s, kill: b3}                         with one more step
    &answer={"clients/p1/acks": "all"}                  with an answer to its exercise: YAML for each part
    &grade=1                                            the grading of that answer, instead of one run
    &vary=acks=1,all&seeds=5&variants=&variants=fix     a sweep; the empty variant is the scenario as written
text=eNrLSUyyUigz4gIACbsCHA                             like `scenario`, but the link carries it (`pack_text`)
cluster=default                                         a running cluster, which a link never changes
"""

from __future__ import annotations

import base64
import zlib
from collections.abc import Iterable
from urllib.parse import parse_qsl, urlencode

from msgspec import Struct

from fencepost.analysis.wording import listed
from fencepost.lab.errors import USAGE, LabError

_SEED_DIGITS_MAX = 100
_TEXT_BYTES_MAX = 256 << 10
_PACKED_LENGTH_MAX = 24_000
"""The URL of a comparison has two texts, and the server accepts 64 KiB."""


class Source(Struct, frozen=True):
    """A run or cluster to display. `changes` and `steps` are the user's additions to the scenario."""

    run: str = ""
    scenario: str = ""
    variant: str = ""
    seed: int | None = None
    changes: tuple[str, ...] = ()
    steps: tuple[str, ...] = ()
    cluster: str = ""
    answer: str = ""
    grade: bool = False
    text: str = ""
    vary: tuple[str, ...] = ()
    seeds: int | None = None
    variants: tuple[str, ...] = ()

    @property
    def is_sweep(self) -> bool:
        """Whether it stands for a table of runs."""
        return bool(self.vary or self.seeds or self.variants)

    @property
    def is_saved_run(self) -> bool:
        """Whether it is replayed from its files, without a simulation."""
        return bool(self.run) and not self.steps and not self.changes

    @property
    def query(self) -> str:
        """The URL parameters from which `parse_source` returns this source. Raises LabError for a long text."""
        single = {name: getattr(self, name) for name in ("run", "scenario", "variant", "cluster", "answer", "grade")}
        single |= {"text": self.text and pack_text(self.text), "seeds": self.seeds}
        given = {name: value for name, value in single.items() if value}
        seed = () if self.seed is None else self.seed
        lists = {"set": self.changes, "then": self.steps, "vary": self.vary, "variants": self.variants}
        return urlencode(given | {"seed": seed} | lists, doseq=True)


def parse_source(query: object) -> Source:
    """Like `read_source`, for the query string in a job's arguments."""
    if not isinstance(query, str):
        raise LabError("The job has no `query` string.", "Give one such as scenario=demo.", USAGE)
    return read_source(parse_qsl(query, keep_blank_values=True))


def read_source(parameters: Iterable[tuple[str, str]]) -> Source:
    """Parse URL parameters. Raises LabError (usage) unless they name exactly one run, scenario or cluster."""
    given: dict[str, list[str]] = {}
    for name, value in parameters:
        given.setdefault(name, []).append(value)
    single = {name: values[-1] for name, values in given.items()}
    source = Source(
        run=single.get("run", ""),
        scenario=single.get("scenario", ""),
        variant=single.get("variant", ""),
        seed=_seed(single.get("seed", "")),
        changes=tuple(given.get("set", ())),
        steps=tuple(given.get("then", ())),
        cluster=single.get("cluster", ""),
        answer=single.get("answer", ""),
        grade="grade" in single,
        text=_unpacked(single["text"]) if single.get("text") else "",
        vary=tuple(given.get("vary", ())),
        seeds=seed_count(single["seeds"]) if single.get("seeds") else None,
        variants=tuple(dict.fromkeys(given.get("variants", ()))),
    )
    if sum(map(bool, (source.run, source.scenario, source.text, source.cluster))) != 1:
        raise LabError("The URL names nothing to show.", "Give one of run=, scenario=, cluster=.", USAGE)
    if "\0" in source.run + source.scenario:
        raise LabError("The URL's path contains a NUL character.", "Copy the link again.", USAGE)
    return source


def check_unchanged_cluster(source: Source) -> None:
    """Raise LabError (usage) if a cluster's URL has parameters of a scenario. Opening a link must inject no fault."""
    names = dict(parse_qsl(source.query, keep_blank_values=True))
    if others := [f"{name}=" for name in names if name != "cluster"]:
        cause = f"A link cannot change a running cluster, so it cannot have {listed(others)}."
        remedy = "Correct the link. To inject a fault, select a broker on the cluster's page, or use `fencepost break`."
        raise LabError(cause, remedy, USAGE)


def pack_text(text: str) -> str:
    """Return a scenario's text for a URL. Raises LabError if it is too long."""
    data = text.encode(errors="replace")
    packed = base64.urlsafe_b64encode(zlib.compress(data, 9)).decode().rstrip("=")
    if len(data) > _TEXT_BYTES_MAX or len(packed) > _PACKED_LENGTH_MAX:
        raise LabError("The scenario is too long for a link.", "Save it, and open it with `fencepost ui FILE`.", USAGE)
    return packed


def _unpacked(packed: str) -> str:
    damaged = LabError("This link is damaged, incomplete or too long.", "Copy the whole link again.", USAGE)
    unpacker = zlib.decompressobj()
    try:
        text = unpacker.decompress(base64.urlsafe_b64decode(f"{packed}=="), _TEXT_BYTES_MAX + 1).decode()
    except (ValueError, zlib.error):
        raise damaged from None
    if not unpacker.eof:  # the checksum comes last, and half a scenario may be valid too
        raise damaged
    return text


def seed_count(text: str) -> int:
    """Parse a number of seeds. Raises LabError (usage)."""
    if not (text.isascii() and text.isdecimal() and len(text) < 10 and int(text) > 0):
        raise LabError(f"{text!r} is not a number of seeds.", "Write a whole number, such as 5.", USAGE)
    return int(text)


def _seed(text: str) -> int | None:
    if not text:
        return None
    if not (text.isascii() and text.isdecimal() and len(text) <= _SEED_DIGITS_MAX):
        raise LabError(f"{text!r} is not a seed.", "Write a whole number.", USAGE)
    return int(text)
