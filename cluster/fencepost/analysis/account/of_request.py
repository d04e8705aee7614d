"""What a client's request to a partition waits for, whether it writes or reads."""

from __future__ import annotations

from sys import maxsize
from typing import Any

from fencepost.analysis.account import faults
from fencepost.analysis.account.link import Config
from fencepost.analysis.account.of_partition import Partition, capacity_wait
from fencepost.analysis.account.of_rejection import conflicting_configs, obstacle_behind, repetition
from fencepost.analysis.account.reason import Events, Now, Reason, between, where
from fencepost.analysis.account.run import IndexedRun, reported_configs
from fencepost.analysis.cluster.stored_cuts import with_cuts
from fencepost.analysis.outages.outage import OFFSETS_TOPIC
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceCompleted, RecordsFetched, RequestFailed, RequestThrottled
from fencepost.base.trace.events import Traced
from fencepost.base.trace.waits import CONNECT, HANDSHAKE, REQUEST, ConnectionFailed
from fencepost.client.errors import RETRIABLE

_BACKOFF_US = 1_000_000
"""The longest backoff of Kafka's clients, unless one is configured."""
_DOUBLINGS_MAX = 20
_SLACK_US = 250_000
"""For the jitter of a timer, and the requests that follow it."""
_OF_TRANSACTIONS = ("InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn")
_OF_PRODUCERS = ("Produce",)
_OF_CONSUMERS = ("Fetch", "ListOffsets", "OffsetForLeaderEpoch")
_TIMEOUT_KINDS = {CONNECT: "connect-timeout", HANDSHAKE: "handshake-timeout", REQUEST: "request-timeout"}
_RETRIABLE = frozenset(code.name for code in RETRIABLE)
_RETRIED = _RETRIABLE | {"OUT_OF_ORDER_SEQUENCE_NUMBER"}
"""Whether a producer retries a batch with the wrong sequence number depends on its library and its other batches."""
_LEADER_MOVED = ("NOT_LEADER_OR_FOLLOWER", "FENCED_LEADER_EPOCH")
_BARE_ERRORS = ("retry", "rejected", "rejected-again")
"""These parts name only an error, so any other explanation comes first."""
_OF_PROTOCOL = ("MEMBER_ID_REQUIRED", "REBALANCE_IN_PROGRESS")


def error_causes(run: IndexedRun, error: Traced[RequestFailed]) -> list[Reason]:
    """Return the step that made a broker reject a request, if the error shows one."""
    if error.event.injected:
        return faults.link_faults(run, Now(error.time_us, 0), error.node, error.event.client)
    if error.event.error.endswith("AUTHORIZATION_FAILED"):
        return faults.operations(run, error.time_us, "revoke")
    return faults.local_faults(run, Now(error.time_us, 0), error.node)


def _served(run: IndexedRun, client: str, partition: TopicPartition) -> Events:
    """Return the successful responses to a client's requests for a partition."""

    def is_served(response: Traced[ProduceCompleted | RecordsFetched]) -> bool:
        event = response.event
        is_success = isinstance(event, RecordsFetched) or event.is_acknowledged
        return is_success and (event.topic, event.partition) == partition

    return where(run.of(ProduceCompleted, RecordsFetched, client=client), is_served)


class Requests:
    """The requests of one client to one partition, in a wait that began at `since_us`."""

    def __init__(self, partition: Partition, client: str, since_us: int) -> None:
        self._run, self._partition, self._client, self._since_us = partition.run, partition, client, since_us
        self._failures = self._run.of(ConnectionFailed, node=client)
        if partition.key.topic != OFFSETS_TOPIC:
            self._failures = [one for one in self._failures if not one.event.is_to_coordinator]
        workload = self._run.workload(client, since_us)
        is_write = partition.key.topic == workload.writes
        side = "producer" if is_write else "consumer"
        self._request_timeout = self._run.configs_of_side(client, side, "request.timeout.ms")
        if workload.reads and workload.writes:  # a copier's producer and consumer have connections of their own
            of_other_side = _OF_PRODUCERS if partition.key.topic in workload.read_topics else _OF_CONSUMERS
            self._failures = [one for one in self._failures if one.event.timed_out not in of_other_side]
        self._timeouts = [one for one in self._failures if one.event.limit and one.event.broker >= 0]
        self._responses = between(self._run.once(_served, client, partition.key), since_us - _BACKOFF_US, maxsize)
        self._errors = [
            error
            for error in self._run.of(RequestFailed, client=client)
            if error.event.error not in _OF_PROTOCOL
            if not error.event.partitions or partition.names[0] in error.event.partitions
        ]

    def quota_wait(self, now: Now) -> Reason | None:
        """Return the quota for which a broker has muted the client."""
        throttled = now.last(self._run.of(RequestThrottled, client=self._client))
        if throttled is None or not now.is_before(throttled.time_us + 1000 * throttled.event.throttle_ms):
            return None
        name = "producer_byte_rate" if throttled.event.api == "Produce" else "consumer_byte_rate"
        configs = (Config(name, str(throttled.event.limit), self._client),)
        reason = Reason("quota", self._client, (throttled.node,), configs=configs, evidence=(throttled,))
        return reason.because(faults.operations(self._run, throttled.time_us, "quota"))

    def wait(self, now: Now) -> Reason | None:
        """Return what keeps the client from being served by the leader, the most basic need first."""
        return (
            self._partition.leader_wait(now)
            or self._partition.cut_off(now, self._client)
            or self._timeout_wait(now)
            or self._former_leader_wait(now)
            or self.quota_wait(now)
        )

    def delay(self, now: Now) -> Reason | None:
        """Return what else delays the client, although it can reach a working leader."""
        leader = self._partition.leader(now)
        retry = self.retry_wait(now)
        if retry and (retry.causes or retry.kind not in _BARE_ERRORS):
            return retry
        return (
            self._link_wait(now, leader)
            or self._capacity_wait(now, leader)
            or self._search_wait(now)
            or retry
            or self._reconnect_wait(now)
        )

    def _capacity_wait(self, now: Now, leader: str) -> Reason | None:
        """Return an overloaded leader, with the request that last timed out there. Its retry adds to the load."""
        if (reason := capacity_wait(self._run, now, leader, self._client)) is None:
            return None
        for failure in now.past(self._timeouts, self._since_us)[-1:]:
            event = failure.event
            if event.phase == REQUEST and self._run.name(event.broker) == leader:
                configs = reported_configs(self._client, event.limit)
                timeout = Reason(
                    "timed-out", self._client, (leader,), (), configs, event.timed_out, evidence=(failure,)
                )
                return reason.because([timeout])
        return reason

    def response_wait(self, now: Now) -> Reason | None:
        """Return a request to a silent broker. The client stays with it whether or not another broker takes over."""
        reason = self._timeout_wait(now) or self._former_leader_wait(now)
        is_connecting = reason is not None and reason.kind in ("connect-timeout", "handshake-timeout")
        if reason and not is_connecting:  # a client that has sent nothing can turn to another broker
            return reason
        return self._silent_leader_wait(now)

    def _silent_leader_wait(self, now: Now) -> Reason | None:
        """Return a request to a leader that has fallen silent. An earlier election would not end that wait."""
        partition, leader = self._partition, self._partition.leader(now)
        causes = self._silence(now, leader) if leader and partition.away(now, leader) else []
        if not causes or not now.is_before(self._expiry_us(now, leader)):
            return None
        configs = self._request_timeout
        reason = Reason("silent-leader", self._client, (leader,), partition.names, configs, evidence=causes[0].evidence)
        return reason.because(causes[:1])

    def _silence(self, now: Now, broker: str) -> list[Reason]:
        """Return why a broker does not respond, unless the client has since given up its connection."""
        run = self._run
        causes = faults.absence(run, now, broker) or faults.cuts(run, now, broker, self._client)
        causes = causes or faults.past_faults(run, now, broker, self._client, self._since_us)
        is_silent = bool(causes) and causes[0].kind in faults.SILENT
        return causes if is_silent and not self.has_failed(now, broker, causes[0].time_us) else []

    def _expiry_us(self, now: Now, broker: str) -> int:
        """Return until when the client awaits a response. If its timeout is unknown, only a late error shows that."""
        if self._request_timeout:
            return self._since_us + round(1000 * float(self._request_timeout[0].value))
        response = now.next(self._errors)
        return response.time_us if response and response.node == broker else 0

    def has_failed(self, now: Now, broker: str, since_us: int) -> bool:
        """Whether the client has given up a connection to a broker since a time."""
        failures = now.past(self._failures, since_us)
        return any(self._run.name(failure.event.broker) == broker for failure in failures)

    def _link_wait(self, now: Now, leader: str) -> Reason | None:
        """Return the faults on the way to the leader. A blackhole takes only the connections that were open."""

        def is_escaped(cause: Reason) -> bool:
            only_silences = cause.kind == "fault" and bool(with_cuts(cause.evidence[0].event).silenced)
            return only_silences and self.has_failed(now, leader, cause.time_us)

        causes = [cause for cause in faults.obstacles(self._run, now, leader, self._client) if not is_escaped(cause)]
        if not (leader and causes):
            return None
        reason = Reason("link", self._client, (leader,), self._partition.names, evidence=causes[0].evidence)
        return reason.because(causes)

    def _timeout_wait(self, now: Now, *, of_any_broker: bool = False) -> Reason | None:
        """Return a request to the leader, or an attempt to connect to it, that is in progress and will time out."""
        run = self._run

        def causes_of(failure: Traced[ConnectionFailed]) -> list[Reason]:
            broker, began_us = run.name(failure.event.broker), failure.time_us - failure.event.waited_us
            causes = faults.obstacles(run, now, broker, self._client)
            causes = causes or faults.last_absence(run, now, broker, began_us)
            return causes or faults.past_faults(run, now, broker, self._client, began_us)

        def is_awaited(failure: Traced[ConnectionFailed]) -> bool:
            broker, began_us = run.name(failure.event.broker), failure.time_us - failure.event.waited_us
            if now.is_before(began_us):
                return False
            if broker == self._partition.leader(now):  # a healthy leader would hold a retry just as long
                return bool(causes_of(failure))
            was_leader = any(broker == self._partition.leader(Now(at_us, 0)) for at_us in (began_us, self._since_us))
            return of_any_broker or was_leader or failure.event.timed_out in _OF_TRANSACTIONS

        is_frozen = bool(faults.absence(run, now, self._client))  # so are its timers
        if is_frozen or (failure := now.next(self._timeouts, is_awaited)) is None:
            return None
        event, broker = failure.event, run.name(failure.event.broker)
        kind, configs = _TIMEOUT_KINDS[event.phase], reported_configs(self._client, event.limit)
        if configs == run.client_configs(self._client, "delivery.timeout.ms"):
            # librdkafka ends a request when its oldest record expires. Only an earlier timeout would have saved that.
            kind, configs = "expiring-request", self._request_timeout
        reason = Reason(kind, self._client, (broker,), configs=configs, detail=event.timed_out, evidence=(failure,))
        return reason.because(causes_of(failure))

    def rejection(self, now: Now) -> list[Reason]:
        """Return the latest rejection of a write during the wait, and what caused it."""
        error = now.last(self._errors)
        if error is None or error.event.api != "Produce" or error.time_us < self._since_us:
            return []
        run, name = self._run, error.event.error
        limits = ("max.message.bytes",) if name == "MESSAGE_TOO_LARGE" else ()
        configs = run.topic_configs(self._partition.key.topic, error.node, error.time_us, *limits)
        if name == "INVALID_TIMESTAMP" and not error.event.injected:
            configs = run.timestamp_limits(self._partition.key.topic, error.node, error.time_us)
        causes = error_causes(run, error) or (self.leader_change(now) if name in _LEADER_MOVED else [])
        return [*causes, Reason("send-rejected", error.node, configs=configs, detail=name, evidence=(error,))]

    def steady_response(self, now: Now) -> Traced[Any] | None:
        """Return the latest response with records of the partition, if the next one follows without an outage."""
        last, following = now.last(self._responses), now.next(self._responses)
        return last if last and following and following.time_us - last.time_us < OUTAGE_US else None

    def response_count(self, until_us: int) -> int:
        """Return how many responses have acknowledged or delivered records of the partition during the wait."""
        return len(between(self._responses, self._since_us, until_us))

    def is_served_since(self, now: Now, time_us: int) -> bool:
        """Whether a broker has acknowledged or delivered records of the partition to the client since a time."""
        response = now.last(self._responses)
        return response is not None and response.time_us > time_us

    def _former_leader_wait(self, now: Now) -> Reason | None:
        """A client that has sent a request to a silent leader does not look for the next one."""
        partition = self._partition
        election = partition.last_election(now)
        if election is None:
            return None
        former = partition.leader(Now(min(self._since_us, election.time_us - 1), 0))
        if former in ("", partition.leader(now)):
            return None
        if not (causes := self._silence(now, former)):
            return None
        error = now.last(self._errors)
        if error and error.node == former and error.time_us >= election.time_us:
            return None
        if self.is_served_since(now, election.time_us) or not now.is_before(self._expiry_us(now, former)):
            return None
        configs = self._request_timeout
        reason = Reason("former-leader", self._client, (former,), partition.names, configs, evidence=(election,))
        return reason.because(causes, partition.why_unaware(now, former), [partition.election_event(election)])

    def _backoff_us(self) -> int:
        names = "retry.backoff.ms", "retry.backoff.max.ms"
        return max(_BACKOFF_US, *(self._run.client_us(self._client, name) for name in names)) + _SLACK_US

    def _backoff_configs(self) -> tuple[Config, ...]:
        """The backoff doubles up to its maximum, unless it begins above that."""
        configs = self._run.client_configs(self._client, "retry.backoff.ms", "retry.backoff.max.ms")
        return tuple(sorted(configs, key=lambda config: float(config.value))[-1:])

    def _search_wait(self, now: Now) -> Reason | None:
        """A client finds a new leader with its next metadata request, after a backoff."""
        partition, election = self._partition, self._partition.last_election(now)
        if election is None or not partition.leader(now) or election.time_us < self._since_us - self._backoff_us():
            return None
        if self.is_served_since(now, election.time_us):
            return None
        if timeout := self._timeout_wait(now, of_any_broker=True):  # the one that it has asked for metadata
            return timeout
        failure = now.last(self._timeouts)
        searching_us = max(election.time_us, failure.time_us if failure else 0)
        if not now.is_before(searching_us + 2 * self._backoff_us()):  # one for the metadata, and one for the retry
            return None
        leader = (partition.leader(now),)
        reason = Reason(
            "find-leader", self._client, leader, partition.names, self._backoff_configs(), evidence=(election,)
        )
        return reason.because(self.leader_change(now))

    def leader_change(self, now: Now) -> list[Reason]:
        """Return what took the former leader away, and the election, if that was in the wait or just before it."""
        run, partition, since_us = self._run, self._partition, self._since_us - self._backoff_us()
        election = partition.last_election(now)
        if election is None or election.time_us < since_us:
            return []
        former = partition.leader(Now(election.time_us - 1, 0))
        departure = faults.shutdown(run, Now(election.time_us, 0), former)
        departure = departure or faults.last_absence(run, now, former, since_us)
        return [*departure[:1], partition.election_event(election)]

    def retry_wait(self, now: Now) -> Reason | None:
        """Return what made a broker reject the last request. The backoff gets only the time after that has gone."""
        error = now.last(self._errors)
        if error is None or self.is_served_since(now, error.time_us):
            return None
        will_recur = error.event.error in _RETRIED and self._recurs(error)
        is_retriable = will_recur or error.event.error in _RETRIABLE
        if not (will_recur or now.is_before(self._retry_us(now, error))):
            return None
        causes, detail = error_causes(self._run, error), f"{error.event.api} with {error.event.error}"
        if not is_retriable:
            configs = conflicting_configs(self._run, error)
            reason = Reason("rejected", self._client, (error.node,), configs=configs, detail=detail, evidence=(error,))
            return reason.because(causes)
        if obstacle := obstacle_behind(self._partition, now, error):
            return obstacle
        if will_recur or self._is_still_injected(now, error):
            return repetition(self._partition, error).because(causes)
        backoff = Reason("retry", self._client, configs=self._backoff_configs(), detail=detail, evidence=(error,))
        return backoff.because(causes)

    def _retry_us(self, now: Now, error: Traced[RequestFailed]) -> int:
        """Return when the backoff after an error ends at the latest."""
        attempts = len(now.past(self._errors, self._since_us - _BACKOFF_US))
        first_us = self._run.client_us(self._client, "retry.backoff.ms") or _BACKOFF_US
        return error.time_us + min(first_us << min(attempts, _DOUBLINGS_MAX), self._backoff_us())

    def _same_errors(self, error: Traced[RequestFailed], start_us: int, end_us: int) -> list[Traced[RequestFailed]]:
        kind = error.event.api, error.event.error
        return [one for one in between(self._errors, start_us, end_us) if (one.event.api, one.event.error) == kind]

    def _recurs(self, error: Traced[RequestFailed]) -> bool:
        """Whether the retry gets the same error. It may follow one backoff for metadata, and one of its own."""
        later = self._same_errors(error, error.time_us + 1, error.time_us + 2 * self._backoff_us())
        return bool(later) and not between(self._responses, error.time_us + 1, later[0].time_us)

    def _is_still_injected(self, now: Now, error: Traced[RequestFailed]) -> bool:
        """Whether a fault that has failed several attempts in a row is active. One failure may be chance."""
        if not error.event.injected:
            return False
        earlier = self._same_errors(error, error.time_us - 2 * self._backoff_us(), error.time_us - 1)
        is_repeated = bool(earlier) and self._recurs(earlier[-1])
        return is_repeated and bool(faults.link_faults(self._run, now, error.node, self._client))

    def _reconnect_wait(self, now: Now) -> Reason | None:
        run, leader = self._run, self._partition.leader(now)
        failure = now.last(self._failures)
        causes = faults.past_faults(run, now, leader, self._client, self._since_us)
        backoff_us = max(_BACKOFF_US, run.client_us(self._client, "reconnect.backoff.max.ms")) + self._backoff_us()
        is_backing_off = failure is not None and now.is_before(failure.time_us + backoff_us)
        if failure and is_backing_off and not self.is_served_since(now, failure.time_us):
            broker = run.name(failure.event.broker)
            attempt = self._timeout_wait(now, of_any_broker=True)
            if attempt and attempt.parties == (broker,):
                return attempt
            causes = causes or faults.obstacles(run, Now(failure.time_us, 0), broker, self._client)
            if (again := now.next(self._failures)) and again.time_us < failure.time_us + backoff_us:
                moved = faults.operations(run, now.time_us, "readdress", leader)
                return Reason("no-connection", self._client, evidence=(failure,)).because(causes, moved)
            configs = run.client_configs(self._client, "reconnect.backoff.max.ms")
            return Reason("reconnect", self._client, configs=configs, evidence=(failure,)).because(causes)
        if causes and not self.is_served_since(now, causes[-1].time_us):
            return Reason("after-fault", self._client, (leader,), evidence=causes[-1].evidence).because(causes)
        return None
