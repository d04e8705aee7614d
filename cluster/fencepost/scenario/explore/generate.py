"""Generate a fault schedule from a seed: first the kinds of faults that the run uses, then each fault.

This is swarm testing. A run with every kind of fault exercises each only a little, while a run with a few kinds tests
how they interact. Most runs are built around `chains` of correlated faults. The others have only independent faults,
which assume nothing about where bugs are.
"""

from __future__ import annotations

from random import Random

from fencepost.base.config.configs import Configs
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.lab.quantities import parse_duration_us
from fencepost.scenario.explore.chains import OFFSETS, SHARE_STATE, TRANSACTIONS, ChainGenerator
from fencepost.scenario.explore.faults import LASTS_MS_MAX, FaultGenerator
from fencepost.scenario.explore.steps import STRIKES, LossBudget, StepList, log_uniform
from fencepost.scenario.explore.upgrades import add_restarts_and_upgrades
from fencepost.scenario.explore.voter_changes import add_voter_changes
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.scenario import Scenario
from fencepost.scenario.language.planning.plan import Plan

FAULTS_MIN, FAULTS_MAX = 2, 8
WITHOUT_CHAINS, WITH_LOSSES, WITH_BLACKOUT, WITH_BLACKHOLE = 0.3, 0.3, 0.2, 0.2
"""The fraction of runs with each feature, where the configuration allows it."""

KIND_IN_PLAY = 0.35
"""The probability that a run uses a kind of fault."""

RPCS = {
    "Fetch": "brokers",
    "WriteMarkers": "brokers",
    "BrokerHeartbeat": "controllers",
    "AlterPartition": "controllers",
    "FollowMetadata": "controllers",
    "Deliver": "controllers",
}
"""The RPCs that may be slow or lossy on their own, and the nodes that serve them."""

LATENCIES = ("100us", "500us", "2ms", "10ms", "40ms")
"""The base latencies, one of which applies to every link of a run."""

WITH_INTERLEAVING, ITERATION_TIMES = 0.4, ("200us", "1ms", "5ms")
"""The fraction of runs in which events interleave as on a real event loop, and the `iteration-time` of those."""

PACES = (0.2, 1.0, 1.0, 3.0)
"""Multipliers for the clients' rates."""

WITH_FEW_RECORDS, FEW_RECORDS_PACE = 0.75, 0.25
WITH_ONE_CONTROLLER = 0.8
"""Most bugs need few records, and those outside Raft need one controller. Both make a run much cheaper."""

LOSSES = ("power-off", "wipe")
"""The faults that destroy data, of which a run uses one. Both are unclean shutdowns, which Kafka's guarantee counts.

`damage` is not among them: Kafka does not repair a corrupt batch, so it can block a partition permanently.
"""

_WITHOUT_DURATION = ("restart", "elect", "reassign", "move-replica")


class ScheduleGenerator(FaultGenerator):
    """Generates one run's schedule. `losses_max` is how many brokers may lose data under the configuration."""

    def __init__(self, plan: Plan, rng: Random, duration_s: int, losses_max: int) -> None:
        super().__init__(rng)
        self._plan = plan
        self._scenario = scenario = plan.scenario
        self._duration_s = duration_s
        self._partitions = [
            f"{name}-{number}" for name, topic in scenario.cluster.topics.items() for number in range(topic.partitions)
        ]
        self._coordinated = coordinated_partitions(scenario)
        self._draw |= {
            "elect": lambda: {"elect": {"preferred": rng.choice(self._partitions)}},
            "reassign": self._reassign,
        }
        if scenario.cluster.security == "both":
            self._draw["expire-certificate"] = self._nodes_alone
        self._log_dirs = plan.cluster.log_dirs
        self._destinations, self._fallible = self._choose_directories() if self._log_dirs.has_several else ((), ())
        if self._fallible:
            self._draw |= dict.fromkeys(("disk-error", "disk-full"), self._fail_directory)
        if self._destinations:
            self._draw["move-replica"] = self._move_replica
        backend = "local" if scenario.programs else "sim"
        available = [kind for kind in self._draw if backend in BY_VERB[kind].on]
        self.unsupported = [kind for kind in (*self._draw, *LOSSES) if backend not in BY_VERB[kind].on]
        """The kinds of faults that the backend cannot inject."""
        self._has_elections = False
        self._losses = LossBudget()
        losses = LOSSES[:1] if scenario.cluster.combined else LOSSES  # a wipe would also erase a voter's log
        losses_available = [verb for verb in losses if backend in BY_VERB[verb].on]
        if losses_max and losses_available and rng.random() < WITH_LOSSES:
            self._losses = LossBudget(rng.choice(losses_available), losses_max)
        allowed = filter(self._losses.allows, available)
        self.kinds = [kind for kind in allowed if rng.random() < KIND_IN_PLAY] or ["pause"]
        """The kinds of independent faults that this run uses."""

    def steps(self, *, survives_blackout: bool = False, blackhole_rng: Random | None = None) -> list[Document]:
        """Return the steps, in order of time. `blackhole_rng` may add a blackhole, which changes no other step."""
        rng, steps = self.rng, StepList(self._duration_s * 1_000)
        chains = ChainGenerator(self._plan, rng, steps, self._losses)
        if survives_blackout and rng.random() < WITH_BLACKOUT:
            # No other fault: after so many unclean shutdowns, Kafka elects the last leader even if it lost its disk.
            chains.blackout()
            return steps.documents()
        count = rng.randint(FAULTS_MIN, FAULTS_MAX)
        if rng.random() >= WITHOUT_CHAINS / chains.count:  # a few faults would leave a long run mostly undisturbed
            chains.fill()
            self._has_elections = chains.has_elections
            count = rng.randint(0, FAULTS_MIN)  # more would leave no working cluster for the chains
        for _ in range(count):
            self._kind = rng.choice(self.kinds)
            lasts_ms = 0 if self._kind in _WITHOUT_DURATION else self._lasts_ms()
            steps.at(self._time_ms(), self._draw[self._kind](), lasts_ms)
        if self._log_dirs.has_several:
            self._directory_days(steps)
        while self._losses.spend():
            steps.at(self._time_ms(), self._loss(), self._lasts_ms())
        if not self._scenario.programs:  # slow disks need the simulator
            add_voter_changes(self._plan.cluster, rng, steps)
        for name in self._scenario.programs:
            for _ in range(rng.randrange(3)):
                steps.at(self._time_ms(), {rng.choice(STRIKES): name}, self._lasts_ms())
        add_restarts_and_upgrades(self._plan, rng, steps, loses_data=bool(self._losses.verb))
        if blackhole_rng is not None and blackhole_rng.random() < WITH_BLACKHOLE:
            self._add_blackhole(blackhole_rng, steps)
        return steps.documents()

    def network(self) -> Document:
        """Return random network latency settings for this run.

        A broker's registration takes one round trip to the controller and one within the quorum. If they exceed the
        heartbeat interval, the broker cannot start, even after healing.
        """
        latency, jitter = self.rng.choice(LATENCIES), self.rng.choice(LATENCIES)
        cluster = self._plan.cluster
        timeout_us = 1000 * Configs.of(cluster.properties, cluster.profile).integer("broker.heartbeat.interval.ms")
        hops = 4 if len(cluster.controllers) > 1 else 2
        if hops * (parse_duration_us(latency) + parse_duration_us(jitter)) > timeout_us:
            latency = jitter = f"{timeout_us // (2 * hops)}us"
        return {"latency": latency, "jitter": jitter}

    def rates(self) -> dict[str, str]:
        """Return a random multiple of each producer's rate, to exercise different batch sizes and timers."""
        clients = self._scenario.clients.items()
        paced = {
            name: client for name, client in clients if (client.produce or client.transact) and not client.has_max_rate
        }
        rates = {name: client.rate * self.rng.choice(PACES) for name, client in paced.items()}
        has_transactions = any(client.is_transactional for _, client in clients)  # their bugs need them back to back
        scale = FEW_RECORDS_PACE if self.rng.random() < WITH_FEW_RECORDS and not has_transactions else 1
        return {name: f"{max(1, round(rate * scale))}/s" for name, rate in rates.items()}

    def shape(self) -> Document:
        """Return the keys by which this run's cluster differs from the scenario's. Call it after `steps`."""
        cluster = self._scenario.cluster
        is_plain_quorum = isinstance(cluster.controllers, int) and not cluster.voters and not cluster.combined
        may_shrink = is_plain_quorum and not self._has_elections and not self._scenario.programs
        return {"controllers": 1} if may_shrink and self.rng.random() < WITH_ONE_CONTROLLER else {}

    # --- step generators ---------------------------------------------------------------------------

    def _partition(self) -> Document:
        side = [self._nodes()] + [self._nodes() for _ in range(self.rng.randrange(0, 2))]
        side += [name for name in self._scenario.clients if self.rng.random() < 0.3]
        cut = {"partition": {"one": list(dict.fromkeys(side)), "other": ["rest"]}}
        return {**cut, "direction": "forward"} if self.rng.random() < 0.3 else cut

    def _add_blackhole(self, rng: Random, steps: StepList) -> None:
        """Silence connections between nodes for good, so that the cluster recovers only if it replaces them."""
        source = rng.choice((f"leader({rng.choice(self._partitions)})", "one(brokers)", "active-controller", "nodes"))
        target = rng.choice(("brokers", "controllers", "nodes"))
        time_ms = rng.randrange(1_000, (self._duration_s - 2) * 1_000)
        steps.at(time_ms, {"blackhole": f"{source} -> {target}", "ending": "silent"}, LASTS_MS_MAX)

    def _reassign(self) -> Document:
        partition = self.rng.choice(self._partitions)
        replication = self._scenario.cluster.topics[partition.rpartition("-")[0]].replication_factor
        brokers = self._scenario.cluster.brokers
        names = (
            [f"b{n}" for n in range(1, brokers + 1)] if isinstance(brokers, int) else [broker.id for broker in brokers]
        )
        self.rng.shuffle(names)
        return {"reassign": {"partition": partition, "to": names[:replication]}}

    def _loss(self) -> Document:
        loss: Document = {self._losses.verb: self._broker()}
        if self._losses.verb == "wipe" and self._log_dirs.has_several and self.rng.random() < 0.7:
            loss["directory"] = self.rng.choice(self._log_dirs.paths)
        return loss

    def _choose_directories(self) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return the directories that replicas may move to in this run, and those that may fail.

        A broker must not start while the source of a move is offline. Kafka then promotes the copy, and once the
        source is back, it does not start until an operator deletes one of the two logs. So the source of a move may
        fail only if it holds the metadata log, without which the broker does not start.
        """
        paths, metadata = self._log_dirs.paths, self._log_dirs.metadata_path
        # A combined node's voter would fail with the metadata directory, and so would a majority of them.
        fallible = tuple(path for path in paths if path != metadata or not self._scenario.cluster.combined)
        fatal = tuple(path for path in fallible if path == metadata)
        only = self.rng.choice(fallible)
        return self.rng.choice([(paths, fatal), ((), fallible), ((only,), (only, *fatal))])

    def _fail_directory(self) -> Document:
        fault: Document = {self._kind: self._broker(), "directory": self.rng.choice(self._fallible)}
        if self._kind == "disk-error" and self.rng.random() < 0.5:
            fault["operations"] = [self._one_of("write", "sync")]
        return fault

    def _move_replica(self) -> Document:
        move = {"partition": self.rng.choice(self._partitions), "to": self.rng.choice(self._destinations)}
        return {"move-replica": move}

    def _directory_days(self, steps: StepList) -> None:
        """Add moves that a fault interrupts, and failed directories whose broker is restarted."""
        may_fail = bool(self._fallible) and self._losses.allows("disk-error")
        for _ in range(self.rng.randrange(3) if self._destinations else 0):
            move = steps.at(self._time_ms(), self._move_replica())
            strikes = [*self._losses.harmless_strikes, *(["disk-error"] if may_fail else [])]
            self._kind = self.rng.choice(strikes)
            steps.after(move, log_uniform(self.rng, 1, 500), self._draw[self._kind](), self._lasts_ms())
        if may_fail and self.rng.random() < 0.5:
            self._kind = "disk-error"
            failure = steps.at(self._time_ms(), self._fail_directory(), self._lasts_ms())
            steps.after(failure, self._lasts_ms(), {"restart": steps.targets_of(failure)})

    def _traffic(self) -> Document:
        """Target a whole link, or one RPC on a link that carries it."""
        direction = self._one_of("forward", "backward", "both")
        if self.rng.random() < 0.4:
            return {self._kind: self._link(), "direction": direction}
        rpc = self.rng.choice([rpc for rpc in RPCS if rpc != "WriteMarkers" or TRANSACTIONS in self._coordinated])
        caller = self._one_of("active-controller", "one(controllers)") if rpc == "Deliver" else self._broker()
        return {self._kind: f"{caller} -> {RPCS[rpc]}", "apis": [rpc], "direction": direction}

    # --- random step parameters --------------------------------------------------------------------

    def _time_ms(self) -> int:
        return self.rng.randrange(1_000, (self._duration_s - 2) * 1_000)

    def _broker(self) -> str:
        if self._coordinated and self.rng.random() < 0.4:
            return f"leader({self.rng.choice(self._coordinated)})"
        partition = self.rng.choice(self._partitions)
        return self._one_of(f"leader({partition})", f"one(followers({partition}))", "one(brokers)")

    def _nodes(self) -> str:
        several = ["brokers", "controllers"] if self.rng.random() < 0.1 else []
        quorum = ["active-controller", "one(controllers)", "minority(controllers)"]
        brokers = [self._broker(), self._broker(), self._broker(), "minority(brokers)"]
        return self.rng.choice([*quorum, *brokers, *several])


def interleaving(rng: Random) -> Document:
    """Return the cluster's keys that decide how a run's events interleave."""
    return {"iteration-time": rng.choice(ITERATION_TIMES)} if rng.random() < WITH_INTERLEAVING else {}


def coordinated_partitions(scenario: Scenario) -> list[str]:
    """Return the internal partitions whose leaders are the coordinators of this scenario's clients."""
    clients = scenario.clients.values()
    has_transactions = any(client.is_transactional for client in clients)
    has_groups = any(client.commits_offsets for client in clients)
    has_shares = any(client.share_group for client in clients)
    partitions = [TRANSACTIONS] if has_transactions else []
    return partitions + ([OFFSETS] if has_groups or has_shares else []) + ([SHARE_STATE] if has_shares else [])
