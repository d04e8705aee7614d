"""Generate chains of correlated faults: slow down a protocol, trigger a transition, and inject a fault during it.

Independent faults rarely coincide with the few milliseconds of an election, an ISR change, a rebalance or a commit. A
chain waits for such an event with `when`, and scales its durations to the timeouts that cause it. A "strike" is any
fault that takes a process out of service.

    failover      Followers lag, and the leader fails. At the election, the new leader, a follower or the controller
                  fails.
    ISR change    Followers lag or fail, and metadata is slow. When the ISR shrinks, the remaining replicas fail, and
                  the followers return.
    elections     The quorum is slow, and brokers restart. The controller that is elected fails, or all controllers do.
    coordinator   The coordinator's followers lag. During a transaction or rebalance it fails, often with its client.
    zombie        A busy group member or transactional client is suspended beyond its timeout, and then continues.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import cycle
from random import Random

from fencepost.base.config.configs import Configs
from fencepost.lab.argument_text import as_argument
from fencepost.scenario.explore.steps import STRIKES, LossBudget, StepList, log_uniform
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan

OFFSETS, TRANSACTIONS, SHARE_STATE = "__consumer_offsets-0", "__transaction_state-0", "__share_group_state-0"

CHAIN_SESSIONS = 7
"""The approximate length of a chain, in broker session timeouts."""

CLIENT_TIMEOUT_MS = 10_000
"""The session timeout that is assumed for a client that sets none."""

TRANSACTION_TIMEOUT_MS = 60_000
"""The default of every library. A fault that outlasts the duration continues in overtime."""


class ChainGenerator:
    """Adds chains to one run's steps. Each kind of chain is a method that takes its start time."""

    def __init__(self, plan: Plan, rng: Random, steps: StepList, losses: LossBudget) -> None:
        self._rng, self._steps, self._losses = rng, steps, losses
        self._cluster = plan.scenario.cluster
        self._clients = {
            name: client
            for name, client in plan.clients.items()
            # A condition cannot name an ID that contains a closing parenthesis.
            if (client.is_transactional or client.group or client.share_group)
            and ")" not in (client.group or client.transactional_id or "")
        }
        configs = Configs.of(plan.cluster.properties, plan.cluster.profile)
        self._session_ms = min(configs.integer("broker.session.timeout.ms"), steps.duration_ms // 4)
        self._lag_ms = configs.integer("replica.lag.time.max.ms")
        self._member_session_ms = configs.integer("group.consumer.session.timeout.ms")
        self._lock_ms = configs.integer("group.share.record.lock.duration.ms")
        self._election_ms = configs.integer("controller.quorum.election.timeout.ms")
        self.has_elections = False
        """Whether a chain is about the controllers' elections, which need a quorum of several."""
        self.count = max(1, steps.duration_ms // (CHAIN_SESSIONS * self._session_ms))
        """How many chains fit into the run."""

    def fill(self) -> None:
        """Fill the run with chains, one after another."""
        kinds: list[Callable[[float], None]] = [self._failover, self._isr_change, self._isr_change, self._elections]
        if self._clients:
            kinds += [self._coordinator_failover, self._coordinator_failover, self._zombie_client] * 2
        self._rng.shuffle(kinds)
        for number, add_chain in zip(range(self.count), cycle(kinds)):
            add_chain(number * self._steps.duration_ms / self.count + self._rng.uniform(500, 1500))

    def blackout(self) -> None:
        """Power off all brokers at once. The last leader restarts with only the data that it had synced."""
        at_ms, down_ms = self._rng.uniform(0.2, 0.6) * self._steps.duration_ms, self._sessions(0.3, 2)
        partition, _ = self._partition()
        slow = self._rng.choice((f"leader({partition})", f"followers({partition})"))
        self._steps.at(0, {"disk-slow": slow, "latency": self._latency(20, 500)}, at_ms + down_ms)
        self._steps.at(at_ms, {"power-off": "brokers"}, down_ms)

    def _failover(self, at_ms: float) -> None:
        """Fail a leader whose followers lag, and inject another fault when its successor is elected."""
        partition, _ = self._partition()
        leader = f"leader({partition})"
        self._delay_replication(at_ms, partition)
        first = self._steps.at(at_ms + self._sessions(0.2, 1.5), self._strike_leader(partition), self._sessions(1, 4))
        if self._rng.random() < 0.6:
            elected = self._steps.when(first, f"{leader} != {self._steps.targets_of(first)}")
            target = self._rng.choice((leader, leader, f"one(followers({partition}))", "active-controller"))
            self._steps.after(elected, self._sessions(0.001, 1), self._strike(target), self._sessions(0.2, 3))

    def _isr_change(self, at_ms: float) -> None:
        """Force followers out of the ISR, fail the remaining replicas, and then let the followers rejoin."""
        partition, replicas = self._partition()
        followers = f"followers({partition})"
        # A loss of data matters most on the last replica.
        all_leave = self._rng.random() < (0.8 if self._losses.left else 0.3)
        leaving, remaining = (followers, 1) if all_leave else (f"one({followers})", replicas - 1)
        is_lagging = self._rng.random() < 0.5 and at_ms + self._lag_ms < self._steps.duration_ms
        if is_lagging:  # the leader removes a follower that lags, and the controller one that is fenced
            cause: Document = {"hold": f"{leaving} -> brokers", "apis": ["Fetch"]}
        else:
            cause = self._strike(leaving)
        limit_ms = self._sessions(4, 6) + (1.5 * self._lag_ms if is_lagging else 0)
        away = self._steps.at(at_ms, cause, limit_ms)
        if self._rng.random() < 0.6:
            self._delay_metadata(at_ms, limit_ms)
        shrunk = self._steps.when(away, f"isr({partition}).size <= {remaining}")
        delay_ms = self._sessions(0.05, 1.5)
        if self._rng.random() < 0.8:
            is_all = remaining > 1 and self._rng.random() < 0.6
            strike = self._strike(f"isr({partition})") if is_all else self._strike_leader(partition)
            self._steps.after(shrunk, delay_ms, strike, self._sessions(0.2, 4))
        self._steps.after(shrunk, delay_ms + self._sessions(0.2, 3), {"heal": away})

    def _elections(self, at_ms: float) -> None:
        """Fail each new active controller, while the quorum is slow and has metadata to commit."""
        self.has_elections = True
        lasts_ms, election_ms = CHAIN_SESSIONS * self._session_ms, self._election_ms
        if self._rng.random() < 0.6:
            latency = self._latency(election_ms / 2, election_ms * 4)
            self._steps.at(at_ms, {"disk-slow": "controllers", "latency": latency}, lasts_ms)
        if self._rng.random() < 0.6:
            latency = self._latency(election_ms / 10, election_ms / 2)
            self._steps.at(at_ms, {"slow": "controllers -> controllers", "latency": latency}, lasts_ms)
        if self._rng.random() < 0.3:
            sides = {"one": ["active-controller"], "other": ["one(controllers - active-controller)"]}
            self._steps.at(at_ms, {"partition": sides}, self._sessions(2, 5))
        period_ms = self._sessions(0.5, 2)
        every = {"period": f"{period_ms:.0f}ms", "count": round(lasts_ms / period_ms)}
        if self._losses.verb:  # a broker that stops before it learns its new epoch counts as an unclean shutdown
            last = self._steps.at(at_ms, {"pause": "one(brokers)", "every": every}, 0.9 * period_ms)
        else:
            last = self._steps.at(at_ms, {"restart": "one(brokers)", "every": every})
        # Raft syncs before it acknowledges, so a dedicated controller's power loss does not count against the budget.
        verbs = self._losses.harmless_strikes if self._cluster.combined else (*STRIKES, "power-off")
        for _ in range(self._rng.randint(2, 5)):
            target = self._rng.choice(("active-controller", "active-controller", "controllers"))
            elected = self._steps.when(last, "active-controller != none", delay_ms=2 * election_ms)
            down_ms = log_uniform(self._rng, election_ms, 6 * election_ms)
            last = self._steps.after(elected, self._sessions(0.01, 1), {self._rng.choice(verbs): target}, down_ms)

    def _coordinator_failover(self, at_ms: float) -> None:
        """Fail a coordinator whose followers lag, during a transaction or a rebalance. Often kill its client too."""
        name = self._rng.choice(list(self._clients))
        client = self._clients[name]
        is_transactions = client.is_transactional and (not client.commits_offsets or self._rng.random() < 0.7)
        partition = TRANSACTIONS if is_transactions else SHARE_STATE if client.share_group else OFFSETS
        last = self._delay_replication(at_ms, partition)
        if client.is_transactional:
            if self._rng.random() < 0.7:
                markers = {"hold": f"leader({TRANSACTIONS}) -> brokers", "apis": ["WriteMarkers"]}
                self._steps.at(at_ms, markers, self._sessions(2, 5))
            last = self._steps.when(last, self._transaction_event(name))
        elif client.group and self._rng.random() < 0.5:
            left = self._steps.at(at_ms, {"restart": name})
            states = ("Reconciling",) if client.has_member_epochs else ("PreparingRebalance", "CompletingRebalance")
            state = self._rng.choice(states)
            last = self._steps.when(left, f"group-state({as_argument(client.group)}) == {state}")
        delay_ms = self._sessions(0.02, 2)
        self._steps.after(last, delay_ms, self._strike_leader(partition), self._sessions(1, 4))
        if self._rng.random() < 0.8:
            self._steps.after(last, delay_ms, {"kill": name}, self._sessions(0.2, 3))

    def _zombie_client(self, at_ms: float) -> None:
        """Suspend a client for about its session or transaction timeout, and then resume it."""
        name = self._rng.choice(list(self._clients))
        client = self._clients[name]
        config = "session.timeout.ms" if client.group or client.share_group else "transaction.timeout.ms"
        default_ms = TRANSACTION_TIMEOUT_MS if config == "transaction.timeout.ms" else CLIENT_TIMEOUT_MS
        timeout_ms = int(client.merged_config.get(config, default_ms))
        if client.has_member_epochs:
            timeout_ms = self._lock_ms if client.share_group else self._member_session_ms
        lasts_ms = timeout_ms * self._rng.uniform(1, 1.5)
        if self._rng.random() < 0.6:  # holding one API stops it at an exact point of the protocol
            heartbeat = "ConsumerGroupHeartbeat" if client.has_member_epochs else "Heartbeat"
            apis = ["Produce", "EndTxn"] if client.is_transactional else ["OffsetCommit"]
            apis += [heartbeat] if client.group else []
            apis = ["ShareFetch", "ShareAcknowledge", "ShareGroupHeartbeat"] if client.share_group else apis
            apis += ["AddOffsetsToTxn", "TxnOffsetCommit"] if client.transact else []
            self._steps.at(at_ms, {"hold": f"{name} -> brokers", "apis": [self._rng.choice(apis)]}, lasts_ms)
            return
        has_lag = f"lag(group:{as_argument(client.group or '')}) > 0"
        is_busy = self._transaction_event(name) if client.is_transactional else has_lag
        is_busy = f"lag({name}) > 0" if client.share_group else is_busy
        busy = self._steps.when(self._steps.note(at_ms, f"Wait until {name} is busy"), is_busy)
        fault = {self._rng.choice(("pause", "isolate")): name}
        self._steps.after(busy, log_uniform(self._rng, 1, 200), fault, lasts_ms)

    def _transaction_event(self, name: str) -> str:
        state = self._rng.choice(("Ongoing", "Ongoing", "PrepareCommit"))
        return f"txn-state({self._clients[name].transactional_id or name}) == {state}"

    def _delay_replication(self, at_ms: float, partition: str) -> str:
        """Delay fetches from the current leader, or from its successors too."""
        followers = self._rng.choice(("followers({})", "followers({})", "one(followers({}))")).format(partition)
        link = f"{followers} -> {self._rng.choice(('brokers', f'leader({partition})'))}"
        slow = {"slow": link, "latency": self._latency(self._session_ms / 10, self._session_ms)}
        fault = {"hold": link} if self._rng.random() < 0.3 else slow
        direction = self._rng.choice(("forward", "backward"))
        return self._steps.at(at_ms, {**fault, "apis": ["Fetch"], "direction": direction}, self._sessions(3, 6))

    def _delay_metadata(self, at_ms: float, lasts_ms: float) -> None:
        """Delay one stage of an ISR change: the AlterPartition request, its commit, or its propagation to brokers."""
        stages: tuple[Document, ...] = (
            {"slow": "brokers -> controllers", "apis": ["AlterPartition"]},
            {"disk-slow": "controllers"},
            {"slow": "controllers -> brokers", "apis": ["AlterPartition", "FollowMetadata"]},
        )
        latency = self._latency(self._session_ms / 10, self._session_ms)
        self._steps.at(at_ms, {**self._rng.choice(stages), "latency": latency}, lasts_ms)

    def _strike_leader(self, partition: str) -> Document:
        """Return a fault that fails a leader. It also destroys data if the loss budget allows."""
        leader = f"leader({partition})"
        return {self._losses.verb: leader} if self._losses.spend() else self._strike(leader)

    def _strike(self, target: str) -> Document:
        return {self._rng.choice(self._losses.harmless_strikes): target}

    def _partition(self) -> tuple[str, int]:
        """Return a random partition and its replication factor."""
        name, topic = self._rng.choice(list(self._cluster.topics.items()))
        return f"{name}-{self._rng.randrange(topic.partitions)}", topic.replication_factor

    def _sessions(self, least: float, most: float) -> float:
        return log_uniform(self._rng, least, most) * self._session_ms

    def _latency(self, least_ms: float, most_ms: float) -> str:
        return f"{max(1, round(log_uniform(self._rng, least_ms, most_ms)))}ms"
