"""Byte streams over simulated links: order, cuts, heals, resets, silence, back-pressure."""

from __future__ import annotations

import asyncio
from contextlib import suppress

import pytest
from toy_machines import ECHO_PORT, as_machine, cut, echo, simulate

from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import Process, Simulation

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]


async def connected(simulation: Simulation) -> Streams:
    """Start the echo on `a` and connect to it from `p`, which stays alive."""
    simulation.run_process("a", echo)
    ready: asyncio.Future[Streams] = asyncio.get_running_loop().create_future()

    async def client(_: Process) -> None:
        ready.set_result(await asyncio.open_connection("a", ECHO_PORT))
        await asyncio.sleep(1e9)

    await asyncio.sleep(0.1)
    simulation.run_process("p", client)
    return await ready


async def round_trip(streams: Streams, line: bytes, timeout_s: float = 5.0) -> bytes | None:
    """Send a line and return the echo; None when none comes in time."""
    reader, writer = streams
    writer.write(line)
    return await wait_line(reader, timeout_s)


async def wait_line(reader: asyncio.StreamReader, timeout_s: float = 5.0) -> bytes | None:
    """Return the next line; None when none comes in time."""
    try:
        async with asyncio.timeout(timeout_s):
            return await reader.readline()
    except TimeoutError:
        return None


def test_lines_are_echoed_in_order_despite_split_writes() -> None:
    async def main(simulation: Simulation) -> bytes:
        reader, writer = await connected(simulation)
        for number in range(500):
            writer.write(b"line %d\n" % number)
        return b"".join([await reader.readline() for _ in range(500)])

    assert simulate(main) == b"".join(b"LINE %d\n" % number for number in range(500))


@pytest.mark.parametrize(("source", "target"), [("p", "a"), ("a", "p")])
def test_cut_in_either_direction_blocks_stream_until_healed(source: str, target: str) -> None:
    async def main(simulation: Simulation) -> tuple[bytes | None, ...]:
        streams = await connected(simulation)
        first = await round_trip(streams, b"one\n")
        simulation.network.set_rules("cut", [cut(source, target)])
        second = await round_trip(streams, b"two\n", 60)
        third = await round_trip(streams, b"three\n", 1)
        simulation.network.clear_rules("cut")
        healed = await wait_line(streams[0], 1), await wait_line(streams[0], 1)
        return first, second, third, *healed

    assert simulate(main) == (b"ONE\n", None, None, b"TWO\n", b"THREE\n")


def test_one_way_cut_does_not_block_other_direction() -> None:
    async def main(simulation: Simulation) -> tuple[list[bytes], list[bytes]]:
        got: dict[str, list[bytes]] = {"a": [], "b": []}

        async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, name: str) -> None:
            async def listen() -> None:
                while line := await reader.readline():
                    got[name].append(line)

            listener = asyncio.create_task(listen())
            for number in range(5):
                writer.write(b"%d\n" % number)
                await asyncio.sleep(1)
            await listener

        async def server(_: Process) -> None:
            await asyncio.start_server(lambda reader, writer: talk(reader, writer, "a"), "a", 1)
            await asyncio.sleep(1e9)

        async def client(_: Process) -> None:
            await talk(*await asyncio.open_connection("a", 1), "b")

        simulation.run_process("a", server)
        await asyncio.sleep(0.1)
        simulation.run_process("b", client)
        await asyncio.sleep(1.5)
        simulation.network.set_rules("cut", [cut("a", "b")])
        await asyncio.sleep(10)
        return got["a"], got["b"]

    at_a, at_b = simulate(main)
    assert (len(at_a), len(at_b)) == (5, 2)


def test_rpc_method_rule_does_not_affect_byte_streams() -> None:
    async def main(simulation: Simulation) -> bytes | None:
        streams = await connected(simulation)
        simulation.network.set_rules("cut", [cut("p", "a", "Fetch")])
        return await round_trip(streams, b"x\n")

    assert simulate(main) == b"X\n"


def test_latency_and_packet_loss_delay_responses_without_losing_any() -> None:
    async def main(simulation: Simulation) -> tuple[float, float, int]:
        streams = await connected(simulation)
        loop = asyncio.get_running_loop()
        simulation.network.set_rules("slow", [LinkRule("p", "a", latency_ms=300)])
        begin = loop.time()
        await round_trip(streams, b"x\n")
        slow_s = loop.time() - begin
        simulation.network.set_rules("slow", [LinkRule("p", "a", drop_rate=0.5)])
        begin = loop.time()
        responses = [await round_trip(streams, b"x\n", 60) for _ in range(50)]
        return slow_s, loop.time() - begin, responses.count(b"X\n")

    slow_s, lossy_s, responded = simulate(main)
    assert 0.3 < slow_s < 0.31
    assert responded == 50
    assert lossy_s > 2.0  # 50 messages, half of them lost at least once: 0.2 s each


def test_lost_messages_arrive_soon_after_link_is_healed() -> None:
    async def main(simulation: Simulation) -> tuple[float, bytes | None, bytes | None]:
        streams = await connected(simulation)
        loop = asyncio.get_running_loop()
        simulation.network.set_rules("bad", [LinkRule("p", "a", drop_rate=0.999)])
        begin = loop.time()
        first = await round_trip(streams, b"x\n", 5)
        streams[1].write(b"y\n")
        simulation.network.clear_rules("bad")
        second = await wait_line(streams[0], 100)
        return loop.time() - begin, second, first or await wait_line(streams[0], 1)

    late_s, first, second = simulate(main)
    assert (first, second) == (b"X\n", b"Y\n"), "the messages should arrive in order"
    assert late_s < 6.5, "the first retransmission after the heal is at 6.2 s"


def test_connect_is_refused_without_listener_and_hangs_without_power() -> None:
    async def main(simulation: Simulation) -> str:
        simulation.machine("a").start()

        async def client(_: Process) -> str:
            with pytest.raises(ConnectionRefusedError):
                await asyncio.open_connection("a", ECHO_PORT)
            simulation.machine("a").power_off()
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(100):
                    await asyncio.open_connection("a", ECHO_PORT)
            return "hung"

        return await as_machine(simulation, "p", client)

    assert simulate(main) == "hung"


def test_kill_resets_peer_connections() -> None:
    async def main(simulation: Simulation) -> float:
        reader, _ = await connected(simulation)
        simulation.machine("a").kill()
        begin = asyncio.get_running_loop().time()
        with pytest.raises(ConnectionResetError):
            await reader.readline()
        return asyncio.get_running_loop().time() - begin

    assert simulate(main) < 0.001


@pytest.mark.parametrize("ends", [["kill"], ["power_off"], ["kill", "power_off"]], ids=" and ".join)
def test_healed_link_delivers_messages_of_killed_sender_unless_it_lost_power(ends: list[str]) -> None:
    async def main(simulation: Simulation) -> list[bytes]:
        got: list[bytes] = []

        async def take(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with suppress(ConnectionResetError):
                while line := await reader.readline():
                    got.append(line)
            writer.close()

        async def serve(process: Process) -> None:
            await asyncio.start_server(take, process.name, ECHO_PORT)
            await asyncio.sleep(1e9)

        async def talk(_: Process) -> None:
            _, writer = await asyncio.open_connection("a", ECHO_PORT)
            simulation.network.set_rules("cut", [cut("p", "a")])
            writer.write(b"last words\n")
            await asyncio.sleep(1e9)

        simulation.run_process("a", serve)
        simulation.run_process("p", talk)
        await asyncio.sleep(1)
        for end in ends:
            getattr(simulation.machine("p"), end)()
        simulation.network.clear_rules("cut")
        await asyncio.sleep(1)
        return got

    assert simulate(main) == ([b"last words\n"] if ends == ["kill"] else [])


def test_power_loss_is_silent_until_rebooted_machine_resets_connection() -> None:
    async def main(simulation: Simulation) -> None:
        streams = await connected(simulation)
        simulation.machine("a").power_off()
        assert await round_trip(streams, b"x\n", 60) is None
        simulation.run_process("a", echo)
        with pytest.raises(ConnectionResetError):
            await wait_line(streams[0])

    simulate(main)


def test_idle_peer_detects_reboot_only_when_it_writes() -> None:
    async def main(simulation: Simulation) -> None:
        streams = await connected(simulation)
        simulation.machine("a").power_off()
        simulation.run_process("a", echo)
        assert await wait_line(streams[0], 100) is None
        with pytest.raises(ConnectionResetError):
            await round_trip(streams, b"x\n")

    simulate(main)


def test_paused_machine_buffers_bytes_and_responds_after_resume() -> None:
    async def main(simulation: Simulation) -> tuple[bytes | None, bytes | None]:
        streams = await connected(simulation)
        process = simulation.machine("a").process
        assert process is not None
        process.pause()
        while_paused = await round_trip(streams, b"x\n", 30)
        process.resume()
        return while_paused, await wait_line(streams[0])

    assert simulate(main) == (None, b"X\n")


def test_slow_reader_applies_backpressure_to_writer() -> None:
    size_bytes = 1_000_000

    async def main(simulation: Simulation) -> tuple[int, bool, int]:
        received: list[int] = []

        async def lazy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            await asyncio.sleep(10)
            received.append(len(await reader.readexactly(size_bytes)))

        async def server(_: Process) -> None:
            await asyncio.start_server(lazy, "a", 1)
            await asyncio.sleep(1e9)

        written = 0

        async def client(_: Process) -> None:
            nonlocal written
            _, writer = await asyncio.open_connection("a", 1)
            while written < size_bytes:
                writer.write(bytes(10_000))
                await writer.drain()
                written += 10_000
            await asyncio.sleep(1e9)

        simulation.run_process("a", server)
        await asyncio.sleep(0.1)
        simulation.run_process("p", client)
        await asyncio.sleep(5)
        early = written
        await asyncio.sleep(10)
        return early, written == size_bytes, sum(received)

    early, is_all_written, received_bytes = simulate(main)
    assert early < size_bytes / 2
    assert is_all_written
    assert received_bytes == size_bytes


@pytest.mark.parametrize(("method", "outcome"), [("close_clients", "end"), ("abort_clients", "reset")])
def test_server_ends_its_open_connections(method: str, outcome: str) -> None:
    async def main(simulation: Simulation) -> str:
        seen: asyncio.Future[str] = asyncio.get_running_loop().create_future()

        async def server(_: Process) -> None:
            listener = await asyncio.get_running_loop().create_server(asyncio.Protocol, "a", 1)
            await asyncio.sleep(1)
            getattr(listener, method)()
            await asyncio.sleep(1e9)

        async def client(_: Process) -> None:
            reader, _writer = await asyncio.open_connection("a", 1)
            try:
                seen.set_result("data" if await reader.read() else "end")
            except ConnectionResetError:
                seen.set_result("reset")

        simulation.run_process("a", server)
        await asyncio.sleep(0.1)
        simulation.run_process("p", client)
        return await seen

    assert simulate(main) == outcome


@pytest.mark.parametrize("way", ["close the server", "cancel the task"])
def test_serve_forever_ends_together_with_its_server(way: str) -> None:
    async def main(_: Simulation) -> None:
        server = await asyncio.start_server(lambda _reader, _writer: None, "lab", 1)
        serving = asyncio.create_task(server.serve_forever())
        await asyncio.sleep(1)
        assert server.is_serving()
        assert server.get_loop() is asyncio.get_running_loop()
        assert not server.sockets
        if way == "close the server":
            server.close()
        else:
            serving.cancel()
        await asyncio.sleep(1)
        assert serving.cancelled()
        assert not server.is_serving()
        await server.wait_closed()
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection("lab", 1)

    simulate(main)


def test_half_closed_stream_still_receives_its_response() -> None:
    async def main(simulation: Simulation) -> bytes:
        async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            writer.write((await reader.read()).upper())
            writer.close()

        await asyncio.start_server(respond, "lab", 1)
        reader, writer = await asyncio.open_connection("lab", 1)
        writer.writelines([b"a", b"b"])
        assert writer.can_write_eof()
        writer.write_eof()
        return await reader.read()

    assert simulate(main) == b"AB"


def test_transport_reports_its_flow_control_and_takes_another_protocol() -> None:
    async def main(simulation: Simulation) -> None:
        _, writer = await connected(simulation)
        transport = writer.transport
        assert isinstance(transport, asyncio.Transport)
        transport.set_write_buffer_limits(high=400)
        assert transport.get_write_buffer_limits() == (100, 400)
        reader = asyncio.StreamReader()
        protocol = asyncio.StreamReaderProtocol(reader)
        transport.set_protocol(protocol)
        assert transport.get_protocol() is protocol
        transport.write(b"abc\n")
        assert transport.get_write_buffer_size() == 4
        assert await reader.readline() == b"ABC\n"
        assert transport.get_write_buffer_size() == 0
        assert transport.is_reading()
        transport.pause_reading()
        assert not transport.is_reading()

    simulate(main)
