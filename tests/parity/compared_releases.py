"""The releases of Apache Kafka that are compared."""

from __future__ import annotations

RELEASES = {"3.9": "3.9.2", "4.2": "4.2.0"}
