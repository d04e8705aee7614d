"""The errors that only consumers raise."""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.client.errors import BrokerError, ClientError, Kafka


class NoOffsetForPartition(ClientError):
    """A partition has no committed offset, and `auto.offset.reset` is none."""


class LogTruncation(ClientError):
    """The log was truncated below the consumer's position, and `auto.offset.reset` is none."""

    code = ErrorCode.OFFSET_OUT_OF_RANGE


def error_for(code: ErrorCode, *expected: ErrorCode) -> ClientError:
    """Return the exception for a code. The Java client wraps the codes that it does not expect from an API."""
    return BrokerError(code) if code in expected else Kafka(f"unexpected error {code.name}")
