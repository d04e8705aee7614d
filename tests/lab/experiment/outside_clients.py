"""Runs an experiment with real client libraries, and compares what is saved with their callbacks and with the log."""

import os
import re
import subprocess
import sys
import time
from collections import Counter
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import yaml
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from tests.cli.command_line import COMMAND, Shell, bootstrap
from tests.real_clients.java_tools import java_command

TIMEOUT_S = 180
_HERE = Path(__file__).parent
_RESOLUTION_S = 0.3
"""A running cluster's trace merges the events of 0.1 s, both for appends and for responses."""


@dataclass(frozen=True)
class OutsideProducer:
    """`paced_producer.py` explains the fields."""

    name: str
    library: str
    rate: int
    configs: dict = field(default_factory=dict)
    shift_s: float = 0
    speed: float = 1
    jitter_s: float = 0

    def command(self):
        program = [sys.executable, _HERE / "paced_producer.py"]
        if self.library == "java":
            program = [*java_command("kafka", ("kafka_2.13", "kafka-tools"), "4.2.0"), _HERE / "PacedProducer.java"]
        configs = [f"{name}={value}" for name, value in {"client.id": self.name, **self.configs}.items()]
        return list(map(str, [*program, self.rate, self.shift_s, self.speed, self.jitter_s, *configs]))


@dataclass(frozen=True)
class Outcome:
    """The command's output and its scenario, and what really happened. The dictionaries are by producer."""

    printed: str
    scenario: dict
    rates: dict
    waits_s: dict
    lost: int
    duplicates: int

    @property
    def cells(self):
        """The cluster's cells by title. The table may continue in a second block."""
        cells, titles = {}, []
        for line in self.printed.splitlines():
            if line.startswith("this cluster"):
                found = list(re.finditer(r"(?<=  )\S+( \S+)*", line))
                for cell, end in zip(found, [*(later.start() for later in found[1:]), None], strict=True):
                    cells[" ".join(" ".join(title[cell.start() : end] for title in titles).split())] = cell[0]
            titles = [*titles, line] if line.startswith(" ") else []
        return cells

    def false_figures(self):
        """Yield each count or lower bound that is false. However slow the machine is, there must be none."""
        cells = self.cells
        duplicates = next((cell for title, cell in cells.items() if "duplicate" in title), "?")
        for cell, records in ((cells["records lost"], self.lost), (duplicates, self.duplicates)):
            is_minimum = cell.startswith("at least") and _number(cell) <= records
            if not is_minimum and cell not in ("?", f"{records:,}"):
                yield f"{cell} records, and really {records}"
        bounds = re.findall(r"^(\S+) had a record acknowledged (at least \d+ s)", self.printed, re.MULTILINE)
        bounds = [(text, self.waits_s[name]) for name, text in bounds]
        for text, wait_s in [*bounds, (cells["longest wait"], max(self.waits_s.values()))]:
            is_minimum = text.startswith("at least") and _number(text) <= wait_s + _RESOLUTION_S
            if not is_minimum and text not in ("?", "under a second"):
                yield f"a wait of {text}, and really {wait_s} s"

    def false_estimates(self):
        """Yield a denied outage, and each rate that is too high. A producer that stalls can cause either."""
        wait_s = max(self.waits_s.values())
        if self.cells["longest wait"] == "under a second" and wait_s > 1 + _RESOLUTION_S:
            yield f"no outage, and really {wait_s} s"
        scaled = re.search(r"The rates are (\S+) %", self.printed)
        for name, rate in self.saved_rates():
            real = self.rates[name.partition("-")[0]] * (float(scaled[1]) / 100 if scaled else 1)
            if rate > 1.25 * real:
                yield f"{name} sends {rate}/s, and really {real}/s"

    def saved_rates(self):
        changes = [step["reconfigure"] for step in self.scenario["steps"] if "reconfigure" in step]
        settings = [*self.scenario["clients"].items(), *((change["client"], change) for change in changes)]
        return [(name, float(str(keys["rate"]).removesuffix("/s"))) for name, keys in settings if "rate" in keys]


def _number(text):
    return int(re.sub(r"\D", "", text))


class Experiment:
    """A running cluster and its producers."""

    def __init__(self, shell, producers, processes):
        self.shell, self._producers, self._processes = shell, producers, processes
        self._began_ms = 0

    def inject(self, *words):
        self._began_ms = self._began_ms or 1000 * time.time()
        self.shell.run_json("break", *words)

    def await_service(self, seconds=0):
        """Wait until each producer has an acknowledgement for a record that it sends some seconds from now."""
        since_ms, deadline_s = 1000 * (time.time() + seconds), time.monotonic() + TIMEOUT_S
        for producer, process in zip(self._producers, self._processes, strict=True):
            while not any(is_ok and called_ms >= since_ms for _, called_ms, _, is_ok in self._callbacks(producer)):
                assert process.poll() is None and time.monotonic() < deadline_s, f"{producer.name} is not served"
                time.sleep(0.5)

    def save(self):
        """Stop the producers, save the experiment, and read the log."""
        for process in self._processes:
            process.communicate(b"\n", timeout=TIMEOUT_S)
            assert process.returncode == 0
        file = self.shell.home / "saved.yaml"
        command = [*COMMAND, "new", file, "--from-cluster"]
        printed = subprocess.check_output(command, env=self.shell.environment, text=True, timeout=TIMEOUT_S)
        stored, waits_s, lost = Counter(self._stored()), {}, 0
        for producer in self._producers:
            callbacks = self._callbacks(producer)
            # The cluster's figures begin with the second of its first fault.
            waits_ms = [ended - called for _, called, ended, _ in callbacks if ended >= self._began_ms - 1000]
            waits_s[producer.name] = max(waits_ms) / 1000
            lost += sum(is_ok and value not in stored for value, _, _, is_ok in callbacks)
        rates = {producer.name: producer.rate for producer in self._producers}
        return Outcome(printed, yaml.safe_load(file.read_text()), rates, waits_s, lost, stored.total() - len(stored))

    def _callbacks(self, producer):
        text = (self.shell.home / f"{producer.name}.out").read_text()
        rows = re.findall(r"^(\S+) (\d+) (\d+) (ok|failed)$", text, re.MULTILINE)
        return [(value, int(called), int(ended), result == "ok") for value, called, ended, result in rows]

    def _stored(self):
        """Yield each value up to a last record, which shows that all before it are committed."""
        servers = {"bootstrap.servers": bootstrap(self.shell), "log_level": 0}
        unread = set(range(len(self.shell.run_json("topic", "describe", "orders"))))
        producer = Producer(servers)
        for number in unread:
            producer.produce("orders", b"end", partition=number)
        assert producer.flush(TIMEOUT_S) == 0
        with closing(Consumer({**servers, "group.id": "none", "enable.auto.commit": False})) as consumer:
            consumer.assign([TopicPartition("orders", number, OFFSET_BEGINNING) for number in unread])
            while unread:
                message = consumer.poll(TIMEOUT_S)
                assert message is not None
                if message.value() == b"end":
                    unread.discard(message.partition())
                elif not message.error():  # a broker may be down
                    yield message.value().decode()


@contextmanager
def running(home, producers, *options, partitions=1):
    """Start a cluster with some options of `up`, and producers. Yield the experiment once all of them are served."""
    shell, commands = Shell(home), [producer.command() for producer in producers]
    with ExitStack() as stack:
        stack.callback(shell.run, "down", "--purge")
        options = *options, "--until-exit-of", str(os.getpid())
        started = shell.run("up", "-d", "-c", "1", "--port", "0", "--topic", f"orders:{partitions}:3", *options)
        assert started.returncode == 0, started.stderr
        servers, processes = f"bootstrap.servers={bootstrap(shell)}", []
        for producer, command in zip(producers, commands, strict=True):
            output = stack.enter_context((home / f"{producer.name}.out").open("w"))
            process = stack.enter_context(subprocess.Popen([*command, servers], stdin=subprocess.PIPE, stdout=output))
            stack.callback(process.kill)
            processes.append(process)
        experiment = Experiment(shell, producers, processes)
        experiment.await_service()
        yield experiment
