"""Small services of every shape, which run without a cluster and leave a recording and a trace.

Each run has one mishap, such as a crash after a commit. Whether that breaks the contract depends on the service and on
the input that it hits, so `recording_oracle` decides that from what is stored in the end.
"""

import json
import random
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from functools import partial

from tests.service.service_traces import mentioned_inputs

from fencepost.analysis.cluster.setting import Setting
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import BatchAppended, PartitionRoleChanged, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import GroupAssigned, OffsetCommitted, OffsetFetched
from fencepost.base.trace.programs import BatchReceived, ProgramExited, ProgramStarted
from fencepost.protocol.records import build_batch
from fencepost.protocol.records.traced import batch_received
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import InjectedFault
from fencepost.service.recording.recording import Ending, Recording
from fencepost.service.recording.records import RecordFormat, ServiceRecord, choose_first_id
from fencepost.service.recording.replay import TraceExtent, replay
from fencepost.service.recording.sightings import sent_batches
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.result import Cause, ServiceFinding
from fencepost.service.suite.schedules import learned_keys
from fencepost.service.verdict.evaluation import evaluate

FIRST_ID = choose_first_id(0)
STEP_US = 10_000
ROWS = {"results": ["rows"]}

SHAPES = {
    "copy": ({"output": ["invoices"]}, {"expect": {"invoices": 1}}),
    "equal-rows": ({"output": ["invoices"], **ROWS}, {"expect": {"invoices": 1, "results": 3}}),
    "numbered-rows": ({"output": ["invoices"], **ROWS}, {"expect": {"invoices": 1, "results": 3}}),
    "router": ({"output": ["approved", "rejected"]}, {"one-of": ["approved", "rejected"]}),
    "filter": ({"output": ["invoices"]}, {"expect": {"invoices": 1}, "ignore": {"amount": 0}}),
    "first": ({"output": ["invoices"]}, {"expect": {"invoices": 1}, "first-per": "customer"}),
    "charge": ({"sinks": {"payments": {}}}, {"expect": {"payments": 1}}),
    "latest-row": (ROWS, {"latest": {"key": {"customer": "column:1"}, "fields": {"status": "column:2"}}}),
    "latest-record": ({"output": ["states"]}, {"latest": {"key": {"customer": "key"}, "fields": ["status"]}}),
    "sum-rows": (ROWS, {"totals": {"key": {"account": "column:1"}, "add": "amount", "output": "column:2"}}),
    "count-records": ({"output": ["states"]}, {"totals": {"key": {"account": "key"}, "output": "count"}}),
}
"""The settings and the contract of each service."""

PROPOSABLE = ("copy", "equal-rows", "numbered-rows", "router", "filter", "charge")

MISHAPS = {
    "none": None,
    "rejected-write": "delivery-error",
    "commit-first": "commit-before-write",
    "skip-in-outage": "dependency-error",
    "replay": "reprocessed",
    "idempotent-replay": None,
    "retry": "retry",
    "dead-letters": None,
    "dead-letters-for-ever": "not-recovered",
    "lost-state": "state-lost",
    "wrong-branch": None,
}
"""The true cause of whatever each mishap breaks. None means that the brokers cannot know it."""


@dataclass
class Run:
    """`orders` and `stored` are plain data for the oracle. `stored` has (key, value) pairs by destination."""

    shape: str
    mishap: str
    orders: list[dict] = field(default_factory=list)
    stored: dict[str, list[tuple[str | None, str]]] = field(default_factory=lambda: defaultdict(list))
    events: list[Traced] = field(default_factory=list)
    recording: Recording | None = None
    extent: TraceExtent | None = None

    def verify(self, *, is_stated=True, **keys):
        settings, contract = SHAPES[self.shape]
        contract = {**contract, "dead-letter": "dead"} if is_stated else {}
        outputs = [*settings.get("output", ()), "dead"]
        return Verify.model_validate({"input": "orders", **settings, "output": outputs, "contract": contract, **keys})

    def recorded(self, verify):
        """Return the recording with the activity that `events` show."""
        activity = replay(self.events, self.extent, Setting())
        records, count = RecordFormat(verify, FIRST_ID), len(self.recording.inputs)
        activity.sightings.batches = sent_batches(
            activity.select(BatchReceived), partial(mentioned_inputs, records, count=count)
        )
        return self.recording.with_activity(activity, verify)

    def result(self, baseline=None, answer=None, **keys):
        """Evaluate the run. `baseline` is the result of one without faults."""
        if baseline is not None:
            keys |= {"learned": learned_keys(baseline.profile), "yields": list(baseline.profile.yields)}
        verify = self.verify(**keys)
        return evaluate(self.recorded(verify), verify, answer)

    def as_baseline(self, **keys):
        return self.result(**{"backlog": True, "yields": "learn"} | keys)


def simulate(shape, mishap="none", seed=0, count=40, drops=lambda order: False):
    """Run a service on `count` orders, and on a few more that it may not reach. It silently `drops` some."""
    return _Simulation(shape, mishap, random.Random(seed), drops).run(count)


class _Simulation:
    def __init__(self, shape, mishap, rng, drops):
        self.result = Run(shape, mishap)
        self.shape, self.mishap, self.rng, self.drops = shape, mishap, rng, drops
        self.now_us = 0
        self.inputs, self.outputs, self.progress_us = [], [], []
        self.rows, self.totals, self.customers = {}, Counter(), set()
        self.ends, self.committed = Counter(), Counter()
        self.process = 0
        self.is_db_down = self.is_stuck = False

    def run(self, count):
        rng = self.rng
        for topic in ("orders", "invoices", "approved", "rejected", "states", "dead"):
            for partition in (0, 1):
                self.emit(PartitionRoleChanged(topic, partition, "leader", 0, 0, 0))
        self.start()
        is_keyed_by_customer, fault_at, fault_us, healed_us = rng.random() < 0.5, rng.randrange(8, 24), 0, 0
        for first in range(0, count, 4):
            orders = [self.send(number, is_keyed_by_customer) for number in range(first, first + 4)]
            leading = rng.randrange(2)
            for at, order in enumerate(sorted(orders, key=lambda each: each["partition"] != leading), start=first):
                fault_us = self.now_us if at == fault_at else fault_us
                self.fetch(order)
                self.suffer(order) if at == fault_at else self.process_normally(order)
            if first == 24:
                if self.is_db_down:
                    self.set_db(is_down=False)
                healed_us = self.now_us = self.now_us + 3_000_000
        for number in range(count, count + rng.randrange(4)):  # the service is stopped in the middle of these
            order = self.send(number, is_keyed_by_customer)
            if number == count and not self.is_stuck:
                self.fetch(order)
                self.write(order, self.effects(order)[: rng.randrange(3)])
        return self.finish(count, fault_us, healed_us)

    def finish(self, count, fault_us, healed_us):
        rows = list(self.rows.values())
        self.result.stored["results"] = [(None, row) for row in rows]
        outputs = [*self.outputs, *(ServiceRecord(None, row.encode(), offset=at) for at, row in enumerate(rows))]
        stall = ServiceFinding("stall", "fail", 1, "stalled", Cause("unknown", "")) if self.is_stuck else None
        self.result.recording = Recording(
            FIRST_ID,
            60,
            self.inputs,
            count,
            outputs,
            Ending(healed_us, self.now_us, self.now_us, stall, has_awaited_state=True),
            stopped_us=self.now_us,
            faults=[] if self.mishap == "none" else [InjectedFault(self.mishap, False, fault_us, healed_us)],
            progress_us=self.progress_us,
        )
        self.result.extent = TraceExtent("service", ["app"], ["db", "db-responses"], 0, self.now_us)
        for order in self.result.orders:
            order["is_committed"] = order["offset"] < self.committed[order["partition"]]
            order["is_after_faults"] = self.inputs[order["id"] - FIRST_ID].sent_us > healed_us
        return self.result

    # --- the service -------------------------------------------------------------------------------

    def effects(self, order, *, is_wrong=False):
        """Update the state, and return the writes as (destination, key, value)."""
        number, account, customer = order["id"], order["account"], order["customer"]
        invoice = ("invoices", None, f"invoice {number}")
        is_new = customer not in self.customers
        self.customers.add(customer)
        self.totals[account] += order["amount"] if self.shape == "sum-rows" else 1
        route = ("approved" if order["amount"] % 3 else "rejected", None, str(number))
        return {
            "copy": [invoice],
            "equal-rows": [*[("results", None, str(number))] * 3, invoice],
            "numbered-rows": [invoice, *(("results", None, f"{number}|line {line}") for line in "abc")],
            "router": [("approved", *route[1:]), ("rejected", *route[1:])] if is_wrong else [route],
            "filter": [invoice] if order["amount"] or is_wrong else [],
            "first": [invoice] if is_new or is_wrong else [],
            "charge": [("payments", "POST /charges", json.dumps({"order": number}))],
            "latest-row": [("results", customer, f"{customer}|{'void' if is_wrong else order['status']}")],
            "latest-record": [("states", customer, json.dumps({"status": "void" if is_wrong else order["status"]}))],
            "sum-rows": [("results", account, f"{account}|{self.totals[account]:.2f}")],
            "count-records": [("states", account, json.dumps({"count": self.totals[account]}))],
        }[self.shape]

    def process_normally(self, order):
        if self.is_stuck or (self.is_db_down and self.mishap == "dead-letters"):
            self.write(order, [("dead", None, json.dumps({"failed": order["id"]}))])
        elif not self.is_db_down and not self.drops(order):
            self.write(order, self.effects(order))
        self.commit(order)

    def suffer(self, order):
        """Process the order that the mishap hits."""
        mishap = self.mishap
        if mishap in ("skip-in-outage", "dead-letters", "dead-letters-for-ever"):
            self.set_db(is_down=True)
            self.is_stuck = mishap == "dead-letters-for-ever"
        elif mishap == "lost-state":
            self.restart(order)
            self.totals.clear()
            self.customers.clear()
        elif mishap in ("replay", "idempotent-replay"):
            effects = self.effects(order)
            self.write(order, effects)
            self.restart(order)
            if mishap == "idempotent-replay":
                return self.commit(order)
        elif mishap == "commit-first":
            effects = self.effects(order)
            self.write(order, effects[: self.rng.randrange(max(len(effects), 1))])
            self.commit(order)
            return self.restart()
        elif mishap in ("rejected-write", "retry", "wrong-branch"):
            self.write(order, self.effects(order, is_wrong=mishap == "wrong-branch"), mishap)
            return self.commit(order)
        return self.process_normally(order)

    # --- Kafka, the database and the process -------------------------------------------------------

    def emit(self, event):
        self.now_us += STEP_US
        node = "service" if isinstance(event, ProgramExited | ProgramStarted) else "b1"
        self.result.events.append(Traced(self.now_us, node, event))

    def send(self, number, is_keyed_by_customer):
        customer = number // 3
        content = {"id": FIRST_ID + number, "customer": f"c{customer}", "account": f"a{number % 5}"}
        content |= {"amount": number % 6 * 1.25 if self.shape == "sum-rows" else number % 6, "status": f"s{number}"}
        partition = customer % 2 if is_keyed_by_customer else self.rng.randrange(2)
        offset = self.ends["orders", partition]
        self.ends["orders", partition] += 1
        self.emit(BatchAppended("orders", partition, "leader", offset, offset, 0))
        record = ServiceRecord(b"%d" % number, json.dumps(content).encode(), (), "orders")
        self.inputs.append(TrackedInput(number, record, self.now_us, None, partition, [offset]))
        self.result.orders.append(content | {"partition": partition, "offset": offset})
        return self.result.orders[-1]

    def fetch(self, order):
        partition, offset = order["partition"], order["offset"]
        end = self.ends["orders", partition]
        self.emit(RecordsFetched("app", "orders", partition, offset, offset, 1, 0, end, end))

    def commit(self, order):
        self.committed[order["partition"]] = order["offset"] + 1
        self.emit(OffsetCommitted("g", 1, "orders", order["partition"], order["offset"] + 1, 0, "app"))

    def write(self, order, effects, mishap=""):
        entry = self.inputs[order["id"] - FIRST_ID]
        for destination, key, value in effects:
            is_topic = destination not in ("results", "payments")
            if is_topic and mishap == "rejected-write":
                crc = self.receive(destination, key, value)
                self.emit(ProduceCompleted("app", destination, 0, -1, 1, -1, -1, crc, error="NOT_ENOUGH_REPLICAS"))
                continue
            if destination == "results":
                self.rows[key or len(self.rows)] = value
            for is_acknowledged in (
                [] if destination == "results" else [False, True][mishap != "retry" or not is_topic :]
            ):
                self.append(destination, key, value, is_topic=is_topic, is_acknowledged=is_acknowledged)
            self.now_us += STEP_US
            if str(order["id"]) in value:
                entry.output_us = entry.output_us or self.now_us
            if destination != "dead":
                self.progress_us.append(self.now_us)

    def append(self, destination, key, value, *, is_topic, is_acknowledged):
        offset = len(self.result.stored[destination])
        self.result.stored[destination].append((key, value))
        self.outputs.append(ServiceRecord(key and key.encode(), value.encode(), (), destination, 0, offset))
        if is_topic:
            crc = self.receive(destination, key, value)
            self.emit(BatchAppended(destination, 0, "leader", offset, offset, 0))
            self.emit(ProduceAppended("app", destination, 0, offset, 1, 0, -1, crc))
            self.emit(ProduceCompleted("app", destination, 0, offset, 1, 0, -1, crc, responded=is_acknowledged))

    def receive(self, topic, key, value):
        batch = build_batch([(key and key.encode(), value.encode(), ())], timestamp_ms=self.process)
        event = batch_received(batch, "app", topic, 0, acks=-1, connection=0)
        self.result.events.append(Traced(self.now_us, "b1", event))
        return event.checksum

    def set_db(self, *, is_down):
        self.is_db_down = is_down
        self.emit(ClientFaulted("db", "killed" if is_down else "started"))

    def start(self):
        self.process += 1
        self.emit(ProgramStarted("service-1"))
        self.emit(GroupAssigned("g", self.process, f"member-{self.process}", ("orders-0", "orders-1"), "app"))
        for partition in (0, 1):
            self.emit(OffsetFetched("g", "orders", partition, self.committed[partition], 0, "app"))

    def restart(self, pending=None):
        self.emit(ProgramExited("service-1", -9, True))
        self.start()
        if pending:
            self.fetch(pending)
