"""A shop in three processes. It needs PostgreSQL, which it finds through the PG* variables, and psycopg.

    api PORT   Stores an order and its outbox row in one transaction, and then responds.
    relay      Publishes outbox rows to the topic `orders`, and then deletes them.
    billing    Stores one invoice for each order, and then commits its offset.

MISTAKE selects one of the MISTAKES below.
"""

import json
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg
from confluent_kafka import Consumer, KafkaException, Producer

MISTAKES = ("respond-first", "delete-first", "auto-commit", "skip-on-error", "not-idempotent")
MISTAKE = os.environ.get("MISTAKE")
KAFKA = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "reconnect.backoff.max.ms": 1000}
connections = []


class Orders(BaseHTTPRequestHandler):
    def do_POST(self):
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if MISTAKE == "respond-first":
            self.respond()
        with psycopg.connect() as database:  # one transaction
            database.execute("INSERT INTO orders VALUES (%s) ON CONFLICT DO NOTHING", [order["id"]])
            database.execute("INSERT INTO outbox (payload) VALUES (%s)", [json.dumps(order)])
        if MISTAKE != "respond-first":
            self.respond()

    def respond(self):
        self.send_response(201)
        self.send_header("Content-Length", "0")
        self.end_headers()


def api(port):
    ThreadingHTTPServer((os.environ.get("API_HOST", "127.0.0.1"), int(port)), Orders).serve_forever()


def check_delivery(error, _message):
    if error:
        raise KafkaException(error)  # exit, so that the row is sent again


def execute(statement, parameters=()):
    """Run a statement until it succeeds, and return its rows. It may take effect more than once."""
    while True:
        try:
            if not connections:
                connections.append(psycopg.connect(autocommit=True))
            cursor = connections[0].execute(statement, parameters)
            return cursor.fetchall() if cursor.description else []
        except psycopg.OperationalError as error:
            print(f"The database failed: {error}")
            connections.clear()
            if MISTAKE == "skip-on-error":
                return []
            time.sleep(0.2)


def relay():
    producer = Producer({**KAFKA, "client.id": "relay", "enable.idempotence": True})
    while True:
        rows = execute("SELECT id, payload FROM outbox ORDER BY id LIMIT 100")
        delete = ("DELETE FROM outbox WHERE id = ANY(%s)", [[row_id for row_id, _ in rows]])
        if rows and MISTAKE == "delete-first":
            execute(*delete)
        for _, payload in rows:
            producer.produce("orders", payload, on_delivery=check_delivery)
        producer.flush()
        if rows and MISTAKE != "delete-first":
            execute(*delete)
        time.sleep(0.1)


def billing():
    consumer = Consumer(
        {
            **KAFKA,
            "client.id": "billing",
            "group.id": "billing",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": MISTAKE == "auto-commit",
            "heartbeat.interval.ms": 1000,
            "session.timeout.ms": 6000,
        }
    )
    consumer.subscribe(["orders"])
    insert = "INSERT INTO invoices VALUES (%(id)s, %(id)s) ON CONFLICT DO NOTHING"
    if MISTAKE == "not-idempotent":
        insert = "INSERT INTO invoices (order_id) VALUES (%(id)s)"
    while True:
        orders = [json.loads(message.value()) for message in consumer.consume(100, 0.2) if not message.error()]
        for order in orders:
            execute(insert, order)
        if orders and MISTAKE != "auto-commit":
            try:
                consumer.commit(asynchronous=False)
            except KafkaException as error:
                print(f"The commit failed; the next one covers it: {error}")


if MISTAKE and MISTAKE not in MISTAKES:
    sys.exit(f"MISTAKE must be one of {', '.join(MISTAKES)}.")
{"api": api, "relay": relay, "billing": billing}[sys.argv[1]](*sys.argv[2:])
