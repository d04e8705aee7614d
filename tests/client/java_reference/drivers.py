"""Two applications that execute the same commands: one with Kafka's Java client, and one with ours.

    producer NAME CONFIG=VALUE...     Create a producer, whose client ID is NAME
    send NAME WHERE VALUE [PADDING]   Queue a record for `orders`. WHERE is a partition, a key, or - for neither
    flush NAME                        Return PARTITION@OFFSET, or the error, of each record since the last flush
    init|begin|commit|abort NAME      The calls of a transaction
    send-offset NAME GROUP OFFSET     Commit an offset of orders-0 in the transaction
    close NAME

A command returns `ok`, a result, or the name of a Java exception. `requests` lists clients, APIs and versions.
"""

import asyncio
import re
from contextlib import asynccontextmanager
from pathlib import Path
from unittest.mock import patch

from fencepost.base.ids import TopicPartition
from fencepost.client.connection import Connection
from fencepost.client.errors import ClientError
from fencepost.client.producer import Producer, ProducerConfig
from fencepost.lab.client.kafka_client import split_address

_SENT = re.compile(r"Sending \w+ request with header RequestHeader\(apiKey=(\w+), apiVersion=(\d+), clientId=([^,]+),")
_LOGGING = (
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
    "-Dorg.slf4j.simpleLogger.log.org.apache.kafka.clients.NetworkClient=debug",
)


class JavaDriver:
    """Talks to Driver.java. `command` starts it, given the bootstrap servers."""

    def __init__(self, command: list[str], log: Path):
        self._command, self._log = command, log
        self.requests = []

    @asynccontextmanager
    async def running(self, bootstrap):
        pipe = asyncio.subprocess.PIPE
        with self._log.open("w") as log:
            command = [self._command[0], *_LOGGING, *self._command[1:], bootstrap]
            self._process = await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe, stderr=log)
        try:
            yield
        finally:
            self._process.kill()
            await self._process.wait()
        self.requests = [(client, api, int(version)) for api, version, client in _SENT.findall(self._log.read_text())]

    async def execute(self, line):
        self._process.stdin.write(f"{line}\n".encode())
        result = await self._process.stdout.readline()
        assert result, f"the driver exited: {self._log.read_text()[-2000:]}"
        return result.decode().strip()


class ModelDriver:
    """Each command is the method of the same name."""

    def __init__(self):
        self.requests = []
        self._producers = {}
        self._sent = []

    @asynccontextmanager
    async def running(self, bootstrap):
        self._bootstrap = [split_address(address) for address in bootstrap.split(",")]
        send = Connection.send

        def logged_send(connection, api, version, *arguments, **options):
            self.requests.append((connection._client_id, api.name, version))
            return send(connection, api, version, *arguments, **options)

        with patch.object(Connection, "send", logged_send):
            try:
                yield
            finally:
                for producer in self._producers.values():
                    producer.close_now()

    async def execute(self, line):
        command, *words = line.split()
        try:
            result = await getattr(self, command.replace("-", "_"))(*words)
        except ClientError as error:
            return error.name
        return "ok" if result is None else result

    async def producer(self, name, *configs):
        properties = {"client.id": name, **dict(config.split("=") for config in configs)}
        self._producers[name] = Producer(ProducerConfig.from_properties(properties), self._bootstrap)

    async def send(self, name, where, value, padding=0):
        partition = int(where) if where.isdigit() else None
        key = None if where.isdigit() or where == "-" else where.encode()
        content = value.encode() + b"." * int(padding)
        self._sent.append(await self._producers[name].send("orders", content, key, partition=partition))

    async def flush(self, name):
        await self._producers[name].flush()
        sent, self._sent = self._sent, []
        return " ".join(one.exception().name if one.exception() else "{}@{}".format(*one.result()) for one in sent)

    async def init(self, name):
        await self._producers[name].init_transactions()

    async def begin(self, name):
        self._producers[name].begin_transaction()

    async def commit(self, name):
        await self._producers[name].commit_transaction()

    async def abort(self, name):
        await self._producers[name].abort_transaction()

    async def send_offset(self, name, group, offset):
        await self._producers[name].send_offsets({TopicPartition("orders", 0): int(offset)}, group)

    async def close(self, name):
        await self._producers[name].close()
