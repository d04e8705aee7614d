"""A broker with a stated capacity: its request queue, handlers and network card.

As in Kafka, requests stay unread while the queue is full, and that wait is not part of the queue time. A request that
waits for replicas or records holds no handler.
"""
