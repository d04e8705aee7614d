"""Draw the options of one fault. Subclasses choose its targets and its time, for a scenario or for an application."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from random import Random

from fencepost.scenario.explore.steps import log_uniform
from fencepost.scenario.language.document import Document

LASTS_MS_MIN, LASTS_MS_MAX = 200, 20_000

RETRIABLE = ("NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT", "NOT_ENOUGH_REPLICAS")
"""Produce errors that every client retries."""

WRONG_CLOCKS: tuple[Document, ...] = (
    {"bump": "-3s"},
    {"bump": "10m"},
    {"drift": "5%"},
    {"strobe": "2s", "period": "500ms"},
)


class FaultGenerator(ABC):
    """`_draw` has a function for each verb, which returns a step without a trigger. It reads the verb from `_kind`."""

    def __init__(self, rng: Random) -> None:
        self.rng = rng
        self._kind = ""
        self._draw: dict[str, Callable[[], Document]] = {
            **dict.fromkeys(("kill", "stop", "pause", "restart", "isolate"), self._nodes_alone),
            "crash-loop": lambda: {"crash-loop": self._broker(), "up": "3s", "down": "500ms"},
            "partition": self._partition,
            "slow": self._slow,
            "drop": lambda: {**self._traffic(), "rate": self._one_of("1%", "10%", "50%")},
            "hold": self._traffic,
            "throttle": lambda: {"throttle": self._link(), "bandwidth": self._one_of("2KB/s", "20KB/s", "200KB/s")},
            "duplicate": lambda: {"duplicate": self._link(), "rate": self._one_of("5%", "50%")},
            "reorder": lambda: {"reorder": self._link(), "rate": self._one_of("5%", "50%")},
            "disk-slow": lambda: {"disk-slow": self._nodes(), "latency": self._one_of("5ms", "50ms", "500ms")},
            "clock": self._clock,
            "fail": lambda: {
                "fail": self._broker(),
                "apis": ["Produce"],
                "error": self._one_of(*RETRIABLE),
                "count": 3,
            },
            "lose-reply": lambda: {"lose-reply": self._broker(), "apis": ["Produce"], "count": 2},
        }

    def _fault(self, verb: str) -> Document:
        self._kind = verb
        return self._draw[verb]()

    @abstractmethod
    def _broker(self) -> str:
        """Return a selector of brokers."""

    @abstractmethod
    def _nodes(self) -> str:
        """Return a selector of processes."""

    @abstractmethod
    def _partition(self) -> Document:
        """Return a network partition."""

    @abstractmethod
    def _traffic(self) -> Document:
        """Return a fault on a link, or on some of its requests."""

    def _link(self) -> str:
        return f"{self._nodes()} -> {self._nodes()}"

    def _nodes_alone(self) -> Document:
        return {self._kind: self._nodes()}

    def _slow(self) -> Document:
        return {
            **self._traffic(),
            "latency": self._one_of("5ms", "50ms", "300ms", "1500ms"),
            "jitter": self._one_of("1ms", "20ms", "200ms"),
        }

    def _clock(self) -> Document:
        wrong = self.rng.choice(WRONG_CLOCKS)
        return {"clock": self._nodes(), **wrong}

    def _one_of(self, *words: str) -> str:
        return self.rng.choice(words)

    def _lasts_ms(self) -> float:
        return log_uniform(self.rng, LASTS_MS_MIN, LASTS_MS_MAX)
