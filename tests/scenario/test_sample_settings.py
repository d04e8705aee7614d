"""A change to the sample producer is in effect before the next command, or the command says that it is not."""

import asyncio
import json
from dataclasses import replace
from unittest.mock import Mock

import pytest

from fencepost.base.ids import TopicPartition
from fencepost.cli import _run as command_line
from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.sim import SimTarget
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import run_simulation
from fencepost.scenario.sample_clients import SampleClients, SampleSettings

SPEC = replace(numbered_cluster(3, 1), topics=(TopicSpec("orders", 1, 1),))
BROKERS = ("b1", "b2", "b3")


async def batches(target):
    return {name: len((await target.read_replica(name, TopicPartition("orders", 0))).batches) for name in BROKERS}


@pytest.mark.thorough
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_producer_with_new_acks_keeps_writing_when_it_reaches_only_the_leader(seed):
    async def main(simulation):
        target = SimTarget(simulation, SPEC)
        await target.start()
        samples = SampleClients(target, Mock())
        await samples.start(SampleSettings(consumers=0))
        await asyncio.sleep(1.2)
        await samples.change(SampleSettings(acks="1", consumers=0))
        before = await batches(target)
        await target.set_link_rule("cut", [LinkRule("shop", name, cut=True) for name in BROKERS if not before[name]])
        await asyncio.sleep(3)
        after = await batches(target)
        await target.close()
        return sum(after.values()) - sum(before.values())

    result = run_simulation(main, seed, virtual_time_limit_s=60)
    assert result.errors == ()
    assert result.value >= 5


def test_producer_that_moves_writes_to_its_new_topic():
    async def main(simulation):
        target = SimTarget(simulation, replace(SPEC, topics=(TopicSpec("first", 2, 1), *SPEC.topics)))
        await target.start()
        samples = SampleClients(target, Mock())
        for topic in ("first", "orders"):
            await samples.start(SampleSettings(topic, consumers=0))
            await asyncio.sleep(2)
        written = await batches(target)
        await target.close()
        return sum(written.values())

    result = run_simulation(main, 1, virtual_time_limit_s=60)
    assert result.errors == ()
    assert result.value >= 3


def test_sample_set_warns_if_the_new_producer_has_not_sent_in_time(monkeypatch, capsys):
    async def main(simulation):
        target = SimTarget(simulation, SPEC)
        await target.start()
        samples = SampleClients(target, Mock(client_state=lambda _name: "running"))
        await samples.start(SampleSettings(consumers=0))
        await asyncio.sleep(1.2)
        await target.set_link_rule("cut", [LinkRule("shop", name, cut=True) for name in BROKERS])
        await samples.change(SampleSettings(acks="1", consumers=0))
        cut_off = samples.rows()
        await target.clear_link_rule("cut")
        await asyncio.sleep(15)
        healed = samples.rows()
        await target.close()
        return cut_off, healed

    def printed(rows, *options):
        monkeypatch.setattr("fencepost.lab.supervisor.samples.send_command", Mock(return_value=rows))
        assert command_line(["sample", "set", "--acks", "1", *options]) == 0
        return capsys.readouterr()

    result = run_simulation(main, 1, virtual_time_limit_s=60)
    assert result.errors == ()
    cut_off, healed = result.value
    warning = printed(cut_off).err
    assert warning.startswith("Warning: after 5 s, shop has not yet sent a record with acks=1.\n")
    as_json = printed(cut_off, "--json")
    assert (json.loads(as_json.out)[0]["acks_pending"], as_json.err) == (True, warning)
    assert printed(healed).err == "The producer shop writes 2 orders per second to orders, with acks=1.\n"
