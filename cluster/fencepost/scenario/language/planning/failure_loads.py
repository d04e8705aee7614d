"""Decides for how long the clients keep their load after a standard failure.

The load lasts while the failure can begin a new wait, as when a silent controller gets a healthy broker fenced.
Overtime then lets the open waits end, and the first record of each has waited longest. That is not enough if the size
of the backlog matters, so the load then goes on until the clients' timeouts have passed too.
"""

from __future__ import annotations

from collections.abc import Iterable
from math import ceil, inf

from fencepost.base.config.configs import Configs
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.scenario.language.conditions.metric_arguments import parse_quantile
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.failure_targets import first_brokers, running_clients, written_partitions
from fencepost.scenario.language.planning.plan import Plan, PlannedCheck

REACTION_US = 3 * US_PER_SECOND
"""The time for the election, rebalance or retry that follows a failure or a timeout."""

_CATCH_UP_US = 15 * US_PER_SECOND
_ROUND_S_MAX = 120
_SPARSE_GAP_S = 2
_FIRST_RECORDS_MAX = 100
_BUSY_SHARE = 0.25
"""Members that work for this share of their time may not keep up once most of them are lost."""


class Loads:
    """The times of load that the failures of one plan need."""

    def __init__(self, plan: Plan) -> None:
        self._plan, self._clients = plan, list(running_clients(plan).values())
        self._configs = Configs.of({**plan.cluster.presets, **plan.cluster.properties}, plan.cluster.profile)
        self._fencing_us = self._configs.integer("broker.session.timeout.ms") * 1000
        self.replica_lag_us = self._configs.integer("replica.lag.time.max.ms") * 1000
        producers = [client for client in self._clients if client.produce]
        rounds_s = (len(written_partitions(plan, client)) / client.rate for client in producers)
        self.round_us = min(ceil(max(rounds_s, default=0)), _ROUND_S_MAX) * US_PER_SECOND
        """How long the slowest producer takes to send a record to each of its partitions."""
        self._needs_backlog = self._checks_amounts() or any(map(self._may_fall_behind, self._clients))

    def sparse_producers(self) -> dict[str, int]:
        """Return each producer that may send nothing to a broker for long, with the records that reach them all."""
        sparse = {}
        for name, client in self._plan.stated_clients.items():
            if client.produce and not client.joins_later:
                partitions = len(written_partitions(self._plan, client))
                leaders = min(partitions, len(first_brokers(self._plan)))
                if leaders / (client.rate * (client.instances or 1)) > _SPARSE_GAP_S:
                    sparse[name] = max(2, min(partitions, _FIRST_RECORDS_MAX))
        return sparse

    def of_nodes(self, *, is_silent: bool, has_controller: bool) -> int:
        """Return the load after the loss of some nodes. A new controller begins every broker's session again."""
        fenced_us = self._fencing_us + REACTION_US * (2 if has_controller else 1)
        if not self._needs_backlog:
            return fenced_us
        return fenced_us + (self._request_timeout_us() if is_silent else 0) + _CATCH_UP_US

    def of_members(self) -> int:
        """Return the load after the loss of a group's members. Its coordinator may fail over first."""
        return self._fencing_us + self._session_us() + _CATCH_UP_US if self._needs_backlog else REACTION_US

    def of_silent_coordinator(self) -> int:
        """Return the load after which a member that has worked on without its coordinator must have noticed."""
        return self._session_us() + REACTION_US

    def of_percentiles(self, checks: Iterable[PlannedCheck]) -> int:
        """Return how long the slowest producer takes to send enough records that no percentile is just the maximum."""
        terms = (term for check in checks if check.expression for term in check.expression.terms if term.is_duration)
        fractions = (parse_quantile(option) or 0 for term in terms for option in term.options)
        records = max((1 / (1 - fraction) for fraction in fractions if fraction < 1), default=0)
        rate = min((client.rate for client in self._clients if client.produce), default=inf)
        return ceil(records / rate) * US_PER_SECOND

    def of_shutdown(self, member: Client) -> int:
        """Return the load after a member is told to stop. With a backlog, it has a whole batch to finish."""
        return REACTION_US + (member.grace if self._needs_backlog else 0)

    def _checks_amounts(self) -> bool:
        """Whether a check is about a lag, errors or a number of records, which depend on how many had to wait."""
        conditions = (check.expression for check in self._plan.checks if check.expression)
        measures = {side.term.measure for condition in conditions for side in condition.sensitivities}
        return bool(measures - {"delay", "outage", "latency"})

    def _may_fall_behind(self, member: Client) -> bool:
        if not member.work:
            return False
        records = int(member.merged_config.get("max.poll.records", ConsumerConfig.max_poll_records))
        interval_us = int(member.merged_config.get("max.poll.interval.ms", ConsumerConfig.max_poll_interval_ms)) * 1000
        rate = sum(client.rate for client in self._clients if client.writes in member.read_topics)
        peers = sum(
            (client.group, client.share_group) == (member.group, member.share_group) for client in self._clients
        )
        is_busy = rate * member.work / US_PER_SECOND >= _BUSY_SHARE * peers
        can_exceed_poll_interval = records * member.work >= interval_us
        return is_busy or can_exceed_poll_interval

    def _request_timeout_us(self) -> int:
        def timeout_ms(client: Client) -> int:
            if client.library == "librdkafka":
                return client.librdkafka.number("socket.timeout.ms")
            return int(client.config.get("request.timeout.ms", ProducerConfig.request_timeout_ms))

        return max((timeout_ms(side) for client in self._clients for side in client.sides), default=0) * 1000

    def _session_us(self) -> int:
        def session_ms(member: Client) -> int:
            if member.share_group is not None:
                return self._configs.integer("group.share.session.timeout.ms")
            if member.has_member_epochs:
                return self._configs.integer("group.consumer.session.timeout.ms")
            return int(member.merged_config.get("session.timeout.ms", ConsumerConfig.session_timeout_ms))

        return max((session_ms(client) for client in self._clients if client.restarts_after_crash), default=0) * 1000
