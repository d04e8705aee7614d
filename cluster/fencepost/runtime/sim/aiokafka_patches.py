"""The patches that make aiokafka deterministic. They do not change its requests or its codec."""

from __future__ import annotations

import hashlib
import sys
import time
from collections.abc import Iterator
from typing import Any

import aiokafka.admin
import aiokafka.producer.message_accumulator as accumulator
from aiokafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor

from fencepost.base.security.scram import portable_pbkdf2
from fencepost.runtime.sim.patches import Patch, stand_in
from fencepost.runtime.sim.sorted_sets import SortedFrozenSet, SortedSet


def aiokafka_patches() -> Iterator[Patch]:
    """Yield the patches for one run."""
    append = accumulator.BatchBuilder.append

    def append_stamped(builder: Any, *, timestamp: int | None, key: Any, value: Any, headers: Any = ()) -> Any:
        stamp = int(time.time() * 1000) if timestamp is None else timestamp  # its C code would read the real clock
        return append(builder, timestamp=stamp, key=key, value=value, headers=headers or [])

    yield accumulator.BatchBuilder, "append", append_stamped
    yield accumulator.MessageBatch, "__hash__", stand_in(object.__hash__, lambda _, batch: hash(batch.future))
    yield aiokafka.AIOKafkaProducer, "_PRODUCER_CLIENT_ID_SEQUENCE", 0  # part of the default client.id
    yield StickyPartitionAssignor, "member_assignment", None  # class-level state would carry over to the next seed
    yield StickyPartitionAssignor, "generation", StickyPartitionAssignor.DEFAULT_GENERATION_ID
    if not hasattr(hashlib, "pbkdf2_hmac"):  # in the browser; aiokafka needs it for SCRAM
        yield hashlib, "pbkdf2_hmac", portable_pbkdf2
    for name, module in sys.modules.copy().items():
        if name.startswith("aiokafka."):
            yield module, "set", SortedSet
            yield module, "frozenset", SortedFrozenSet
