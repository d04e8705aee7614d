"""Reports what a workload expects, and the calls in which it is blocked."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import fields
from typing import TypeVar

from fencepost.base.config.client_configs import tagged
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.waits import WorkloadBlocked, WorkloadStarted
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.scenario.language.keys.client_configs import accepted_configs, prefixes_for
from fencepost.scenario.language.keys.clients import Client, split_prefix
from fencepost.scenario.language.keys.library_configs import counterpart, spelling, value_in_effect

BLOCKED_US = 250_000
"""A shorter wait is the ordinary setup of a connection."""

_TIMING_CONFIGS = tagged("traced")

_Result = TypeVar("_Result")


def started(name: str, client: Client) -> WorkloadStarted:
    """Describe a workload. A copier's default group is its name. It may abort between two commits."""
    config, copier = client.merged_config, name if client.transact else ""
    fetch_wait_ms = int(_stated(client, "fetch.max.wait.ms") or 500) if int(config.get("fetch.min.bytes", 1)) > 1 else 0
    linger_us = round(float(_stated(client, "linger.ms") or 0) * 1000)
    copy_us = 2 * (round(US_PER_SECOND / client.rate) + linger_us) if copier else 0
    prefixed = {name: value for name, value in client.config.items() if split_prefix(name)[0]}
    return WorkloadStarted(
        writes=client.writes or "",
        reads=",".join(client.read_topics),
        partition=-1 if client.partition is None else client.partition,
        group=client.group or client.share_group or copier,
        is_share_group=client.share_group is not None,
        transactional_id=client.transactional_id or copier,
        send_delay_us=linger_us,
        read_delay_us=client.work + fetch_wait_ms * 1000 + copy_us,
        transaction_us=client.transaction or 0,
        rate=float(client.rate) if client.produce and not client.has_max_rate else 0.0,
        count=client.count or 0,
        work_us=client.work,
        configs=tuple(f"{name}={value}" for name, value in (_timing_configs(_common(client)) | prefixed).items()),
        config_names=tuple(f"{java}={own}" for java, own in _librdkafka_names(_common(client)).items() if own != java),
    )


def _common(client: Client) -> Client:
    """Return a client without the values that a prefix gives to one of two sides which both have the config."""
    config = dict(client.config)
    for stated in client.config:
        prefix, name = split_prefix(stated)
        if prefix and len(prefixes_for(client.library, name)) > 1:
            del config[stated]
    return client.model_copy(update={"config": config})


def _stated(client: Client, java_name: str) -> str | None:
    name = counterpart(client.library, java_name)
    return None if name is None else client.merged_config.get(split_prefix(spelling(client, name))[1])


def _librdkafka_names(client: Client) -> dict[str, str]:
    """Return the counterpart of each of Java's configs that has a value, in the user's spelling."""
    if client.library != "librdkafka":
        return {}
    settings, accepted = client.librdkafka, accepted_configs(client, client.library)
    names = {java: name for java in _TIMING_CONFIGS if (name := counterpart(client.library, java)) in accepted}
    return {java: settings.spelling(name) for java, name in names.items() if name and settings.text(name)}


def _copy_configs(copier: Client) -> dict[str, object]:
    """Return the settings that decide whether a copier loses or repeats a record."""
    configs: dict[str, object] = {"on-poison": copier.on_poison}
    if not copier.commits_automatically:
        return configs | {"commit": copier.commit}
    return configs | {name: value_in_effect(copier, name) for name in ("enable.auto.commit", "auto.commit.interval.ms")}


def _timing_configs(client: Client) -> dict[str, object]:
    stated: dict[str, object] = {name: value for name, value in client.merged_config.items() if name in _TIMING_CONFIGS}
    if client.library == "librdkafka":
        stated = {name: client.librdkafka.text(name) for name in _librdkafka_names(client).values()}
    if client.is_plain_copier:
        stated |= _copy_configs(client)
    if client.transaction:
        stated["transaction"] = f"{client.transaction / US_PER_SECOND:g}s"
    if client.library != "java":
        return stated
    own_fields = [*(fields(ProducerConfig) if client.writes else ()), *(fields(ConsumerConfig) if client.reads else ())]
    defaults = {field.name.replace("_", "."): field.default for field in own_fields if field.default is not None}
    if client.transact is not None:
        defaults |= {"auto.offset.reset": client.offset_reset, "isolation.level": client.isolation}
    return {name: default for name, default in defaults.items() if name in _TIMING_CONFIGS} | stated


class BlockedCalls:
    """Watches the calls of one process. They share a timer, because nearly all of them return at once."""

    def __init__(self, emit: Callable[[TraceEvent], None], now_us: Callable[[], int]) -> None:
        self._emit, self._now_us = emit, now_us
        self._current: tuple[str, int] | None = None
        self._has_timer = False
        self.has_blocked = False
        """Whether the latest call was reported."""

    async def watch(self, what: str, call: Awaitable[_Result]) -> _Result:
        """Await a call, and report it once if it takes long."""
        self._current, self.has_blocked = (what, self._now_us()), False
        if not self._has_timer:
            self._check()
        try:
            return await call
        finally:
            self._current = None

    def _check(self) -> None:
        self._has_timer = False
        if self._current is not None:
            what, waited_us = self._current[0], self._now_us() - self._current[1]
            if waited_us >= BLOCKED_US:
                self.has_blocked = True
                self._emit(WorkloadBlocked(what, waited_us))
            else:
                self._has_timer = True
                asyncio.get_running_loop().call_later((BLOCKED_US - waited_us) / US_PER_SECOND + 0.001, self._check)
