"""Two applications that execute the same commands: one with Kafka's Java client, and one with ours.

    producer NAME CONFIG=VALUE...     Create a producer, whose client ID is NAME
    send NAME WHERE VALUE [PADDING]   Queue a record for `orders`. WHERE is a partition, a key, or - for neither
    flush NAME                        Return PARTITION@OFFSET, or the error, of each record since the last flush
    init|begin|abort NAME             The calls of a transaction
    send-offset NAME GROUP OFFSET     Commit an offset of orders-0 in the transaction

    consumer|share NAME CONFIG=VALUE...   Create a consumer, or a share consumer that subscribes to `orders`
    assign|subscribe NAME                 Read orders-0, or join the group with a listener that notes its calls
    subscribe NAME commit|no-listener     Join with a listener that also commits on revocation, or without one
    poll NAME                             Poll once
    owned NAME                            Poll 30 times, and return the number of assigned partitions
    disconnected NAME                     Return whether the consumer has closed a connection
    seek NAME OFFSET                      Like `position` and `committed`, it refers to orders-0
    read NAME COUNT                       Poll for this many records, and return OFFSET or OFFSET#DELIVERY of each
    settle SIZE NAME...                   Poll in turn until each member owns SIZE partitions, and return the callbacks
    acknowledge NAME TYPE...              Accept, release or reject each record of the last `read`

    commit|close NAME                     For any kind of client

A command returns `ok`, a result, or the name of a Java exception. `requests` lists clients, APIs and versions.
"""

import asyncio
import re
from contextlib import asynccontextmanager
from pathlib import Path
from unittest.mock import patch

from fencepost.base.ids import TopicPartition
from fencepost.client.connection import Connection
from fencepost.client.consumer.config import ConsumerConfig, ShareConsumerConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.consumer.group import RebalanceCallbacks
from fencepost.client.consumer.share_consumer import ShareConsumer
from fencepost.client.consumer.share_session import AcknowledgeType
from fencepost.client.errors import BrokerError, ClientError
from fencepost.client.producer.config import ProducerConfig
from fencepost.client.producer.producer import Producer
from fencepost.client.security import UNSECURED, Security
from fencepost.lab.client.kafka_client import split_address

FIRST = TopicPartition("orders", 0)
SASL = "sasl.mechanism=PLAIN"
_POLL_MS = 100
_POLLS_MAX = 300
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
        self._clients = {}
        self._sent = []
        self._changes = {}
        self._held = []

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
                for client in self._clients.values():
                    if isinstance(client, Producer):
                        client.close_now()
                    else:
                        client._background.close()

    async def execute(self, line):
        command, *words = line.split()
        try:
            result = await getattr(self, command.replace("-", "_"))(*words)
        except ClientError as error:
            return error.name
        return "ok" if result is None else str(result).strip()

    async def producer(self, name, *configs):
        self._clients[name] = Producer(_config(ProducerConfig, name, configs), self._bootstrap)

    async def send(self, name, where, value, padding=0):
        partition = int(where) if where.isdigit() else None
        key = None if where.isdigit() or where == "-" else where.encode()
        content = value.encode() + b"." * int(padding)
        self._sent.append(await self._clients[name].send("orders", content, key, partition=partition))

    async def flush(self, name):
        await self._clients[name].flush()
        sent, self._sent = self._sent, []
        return " ".join(
            one.exception().name if one.exception() else "{0.partition}@{0.offset}".format(one.result()) for one in sent
        )

    async def init(self, name):
        await self._clients[name].init_transactions()

    async def begin(self, name):
        self._clients[name].begin_transaction()

    async def abort(self, name):
        await self._clients[name].abort_transaction()

    async def send_offset(self, name, group, offset):
        await self._clients[name].send_offsets({FIRST: int(offset)}, group)

    async def consumer(self, name, *configs):
        security = Security(mechanism="PLAIN", user="app", password="app") if SASL in configs else UNSECURED
        config = _config(ConsumerConfig, name, [config for config in configs if config != SASL])
        self._clients[name] = Consumer(config, self._bootstrap, security)

    async def share(self, name, *configs):
        self._clients[name] = ShareConsumer(_config(ShareConsumerConfig, name, configs), ["orders"], self._bootstrap)

    async def assign(self, name):
        self._clients[name].assign([FIRST])

    async def subscribe(self, name, listener="note"):
        def note(change, partitions):
            if partitions:
                self._changes[name].append(f"{change}{[one.partition for one in partitions]}")

        async def on_revoke():
            if listener == "commit":
                await self._clients[name].commit()

        self._changes[name] = []
        callbacks = RebalanceCallbacks() if listener == "no-listener" else RebalanceCallbacks(note, on_revoke)
        self._clients[name].subscribe(["orders"], callbacks)

    async def poll(self, name):
        await self._clients[name].poll(_POLL_MS)

    async def owned(self, name):
        for _ in range(30):
            await self._clients[name].poll(_POLL_MS)
        return len(self._clients[name].assignment())

    async def disconnected(self, name):
        return "yes" if any(link.disconnects for link in self._clients[name]._network._links.values()) else "no"

    async def seek(self, name, offset):
        self._clients[name].seek(FIRST, int(offset))

    async def position(self, name):
        return await self._clients[name].position(FIRST)

    async def committed(self, name):
        committed = await self._clients[name].committed([FIRST])
        return committed[FIRST].offset if committed else "none"

    async def read(self, name, count):
        records = []
        for _ in range(_POLLS_MAX):
            records += await self._clients[name].poll(_POLL_MS)
            if len(records) >= int(count):
                break
        self._held = records
        return " ".join(f"{one.offset}#{one.delivery_count}".removesuffix("#0") for one in self._held)

    async def settle(self, size, *names):
        for _ in range(_POLLS_MAX):
            for name in names:
                await self._clients[name].poll(_POLL_MS)
            if all(len(self._clients[name].assignment()) == int(size) and self._changes[name] for name in names):
                break
        result = "; ".join(f"{name}: {' '.join(self._changes[name])}" for name in names)
        self._changes |= {name: [] for name in names}
        return result

    async def acknowledge(self, name, *kinds):
        for record, kind in zip(self._held, kinds, strict=False):
            self._clients[name].acknowledge(record, AcknowledgeType[kind.upper()])

    async def commit(self, name):
        client = self._clients[name]
        errors = await (client.commit_transaction() if isinstance(client, Producer) else client.commit())
        for code in (errors or {}).values():
            raise BrokerError(code)

    async def close(self, name):
        await self._clients[name].close()


def _config(kind, name, configs):
    return kind.from_properties({"client.id": name, **dict(config.split("=") for config in configs)})
