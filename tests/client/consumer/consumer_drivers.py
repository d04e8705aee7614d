"""Two applications that execute the same commands: one with Kafka's Java consumers, and one with ours.

    consumer|share NAME CONFIG=VALUE...   Create a consumer, or a share consumer that subscribes to `orders`
    assign|subscribe NAME                 Read orders-0, or join the group
    seek NAME OFFSET                      Like `position` and `committed`, it refers to orders-0
    read NAME COUNT                       Poll for this many records, and return OFFSET or OFFSET#DELIVERY of each
    settle SIZE NAME...                   Poll in turn until each member owns SIZE partitions, and return the callbacks
    acknowledge NAME TYPE...              Accept, release or reject each record of the last `read`
    commit|close NAME

A command returns `ok`, a result, or the name of a Java exception. `requests` lists clients and APIs.
"""

import asyncio
import re
from contextlib import asynccontextmanager
from unittest.mock import patch

from fencepost.base.ids import TopicPartition
from fencepost.client.connection import Connection
from fencepost.client.consumer.config import ConsumerConfig, ShareConsumerConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.consumer.share_consumer import ShareConsumer
from fencepost.client.consumer.share_session import AcknowledgeType
from fencepost.client.errors import BrokerError, ClientError
from fencepost.lab.client.kafka_client import split_address

FIRST = TopicPartition("orders", 0)
_POLL_MS = 100
_POLLS_MAX = 300
_SENT = re.compile(r"Sending \w+ request with header RequestHeader\(apiKey=(\w+), apiVersion=\d+, clientId=([^,]+),")
_LOGGING = (
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
    "-Dorg.slf4j.simpleLogger.log.org.apache.kafka.clients.NetworkClient=debug",
)


class JavaConsumers:
    """Talks to ConsumerDriver.java."""

    def __init__(self, command, log):
        self._command, self._log = command, log

    @asynccontextmanager
    async def running(self, bootstrap):
        pipe, command = asyncio.subprocess.PIPE, [self._command[0], *_LOGGING, *self._command[1:], bootstrap]
        with self._log.open("w") as log:
            self._process = await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe, stderr=log)
        try:
            yield
        finally:
            self._process.kill()
            await self._process.wait()
        self.requests = [(client, api) for api, client in _SENT.findall(self._log.read_text())]

    async def execute(self, line):
        self._process.stdin.write(f"{line}\n".encode())
        result = await self._process.stdout.readline()
        assert result, f"the driver exited: {self._log.read_text()[-2000:]}"
        return result.decode().strip()


class ModelConsumers:
    """Each command is the method of the same name."""

    def __init__(self):
        self.requests, self._consumers, self._changes, self._held = [], {}, {}, []

    @asynccontextmanager
    async def running(self, bootstrap):
        self._bootstrap = [split_address(address) for address in bootstrap.split(",")]
        send = Connection.send

        def logged_send(connection, api, *arguments, **options):
            self.requests.append((connection._client_id, api.name))
            return send(connection, api, *arguments, **options)

        with patch.object(Connection, "send", logged_send):
            try:
                yield
            finally:
                for consumer in self._consumers.values():
                    consumer._background.close()

    async def execute(self, line):
        command, *words = line.split()
        try:
            result = await getattr(self, command)(*words)
        except ClientError as error:
            return error.name
        return "ok" if result is None else str(result).strip()

    async def consumer(self, name, *configs):
        self._consumers[name] = Consumer(_config(ConsumerConfig, name, configs), self._bootstrap)

    async def share(self, name, *configs):
        self._consumers[name] = ShareConsumer(_config(ShareConsumerConfig, name, configs), ["orders"], self._bootstrap)

    async def assign(self, name):
        self._consumers[name].assign([FIRST])

    async def subscribe(self, name):
        def note(change, partitions):
            if partitions:
                self._changes[name].append(f"{change}{[one.partition for one in partitions]}")

        self._changes[name] = []
        self._consumers[name].subscribe(["orders"], note)

    async def seek(self, name, offset):
        self._consumers[name].seek(FIRST, int(offset))

    async def position(self, name):
        return await self._consumers[name].position(FIRST)

    async def committed(self, name):
        committed = await self._consumers[name].committed([FIRST])
        return committed[FIRST].offset if committed else "none"

    async def read(self, name, count):
        records = []
        for _ in range(_POLLS_MAX):
            records += await self._consumers[name].poll(_POLL_MS)
            if len(records) >= int(count):
                break
        self._held = records
        return " ".join(f"{one.offset}#{one.delivery_count}".removesuffix("#0") for one in self._held)

    async def settle(self, size, *names):
        for _ in range(_POLLS_MAX):
            for name in names:
                await self._consumers[name].poll(_POLL_MS)
            if all(len(self._consumers[name].assignment()) == int(size) and self._changes[name] for name in names):
                break
        result = "; ".join(f"{name}: {' '.join(self._changes[name])}" for name in names)
        self._changes |= {name: [] for name in names}
        return result

    async def acknowledge(self, name, *kinds):
        for record, kind in zip(self._held, kinds, strict=False):
            self._consumers[name].acknowledge(record, AcknowledgeType[kind.upper()])

    async def commit(self, name):
        for code in (await self._consumers[name].commit() or {}).values():
            raise BrokerError(code)

    async def close(self, name):
        await self._consumers[name].close()


def _config(kind, name, configs):
    return kind.from_properties({"client.id": name, **dict(config.split("=") for config in configs)})
