"""The errors that the client raises, and how the Java client classifies Kafka's error codes."""

from __future__ import annotations

from typing import Self

from fencepost.base.errors import ErrorCode

STALE_METADATA = frozenset(
    {
        ErrorCode.ELECTION_NOT_NEEDED,
        ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
        ErrorCode.FENCED_LEADER_EPOCH,
        ErrorCode.INCONSISTENT_TOPIC_ID,
        ErrorCode.KAFKA_STORAGE_ERROR,
        ErrorCode.LEADER_NOT_AVAILABLE,
        ErrorCode.LISTENER_NOT_FOUND,
        ErrorCode.NETWORK_EXCEPTION,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
        ErrorCode.REPLICA_NOT_AVAILABLE,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    }
)
"""Errors after which the client refreshes its metadata (Java: `InvalidMetadataException`)."""

RETRIABLE = STALE_METADATA | {
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
    ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
    ErrorCode.INVALID_FETCH_SESSION_EPOCH,
    ErrorCode.INVALID_SHARE_SESSION_EPOCH,
    ErrorCode.NOT_CONTROLLER,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.OFFSET_NOT_AVAILABLE,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.SHARE_SESSION_LIMIT_REACHED,
    ErrorCode.SHARE_SESSION_NOT_FOUND,
    ErrorCode.THROTTLING_QUOTA_EXCEEDED,
    ErrorCode.UNKNOWN_LEADER_EPOCH,
    ErrorCode.UNSTABLE_OFFSET_COMMIT,
}
"""Errors after which the same request may succeed (Java: `RetriableException`)."""

COORDINATOR_MOVED = (ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR)
LEADER_MOVED = (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH)
"""The errors that come with the current leader (KIP-951)."""

# Every other code's exception is its name in camel case.
_IRREGULAR_NAMES = {
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED: "ClusterAuthorization",
    ErrorCode.CORRUPT_MESSAGE: "CorruptRecord",
    ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED: "DelegationTokenAuthorization",
    ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED: "DelegationTokenDisabled",
    ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED: "UnsupportedByAuthentication",
    ErrorCode.DUPLICATE_SEQUENCE_NUMBER: "DuplicateSequence",
    ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR: "FetchSessionTopicId",
    ErrorCode.GROUP_AUTHORIZATION_FAILED: "GroupAuthorization",
    ErrorCode.INVALID_CONFIG: "InvalidConfiguration",
    ErrorCode.INVALID_PRODUCER_ID_MAPPING: "InvalidPidMapping",
    ErrorCode.INVALID_TRANSACTION_TIMEOUT: "InvalidTxnTimeout",
    ErrorCode.KAFKA_STORAGE_ERROR: "KafkaStorage",
    ErrorCode.MESSAGE_TOO_LARGE: "RecordTooLarge",
    ErrorCode.NON_EMPTY_GROUP: "GroupNotEmpty",
    ErrorCode.OFFSET_METADATA_TOO_LARGE: "OffsetMetadataTooLarge",
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER: "OutOfOrderSequence",
    ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE: "PrincipalDeserialization",
    ErrorCode.RECORD_LIST_TOO_LARGE: "RecordBatchTooLarge",
    ErrorCode.REQUEST_TIMED_OUT: "Timeout",
    ErrorCode.SASL_AUTHENTICATION_FAILED: "SaslAuthentication",
    ErrorCode.STALE_CONTROLLER_EPOCH: "ControllerMoved",
    ErrorCode.TOPIC_ALREADY_EXISTS: "TopicExists",
    ErrorCode.TOPIC_AUTHORIZATION_FAILED: "TopicAuthorization",
    ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED: "TransactionalIdAuthorization",
    ErrorCode.UNKNOWN_SERVER_ERROR: "UnknownServer",
}


BEFORE_APPEND = frozenset(
    {
        ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        ErrorCode.CORRUPT_MESSAGE,
        ErrorCode.INVALID_PRODUCER_EPOCH,
        ErrorCode.INVALID_PRODUCER_ID_MAPPING,
        ErrorCode.INVALID_RECORD,
        ErrorCode.INVALID_TXN_STATE,
        ErrorCode.NOT_ENOUGH_REPLICAS,
        ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
        ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
        ErrorCode.UNKNOWN_PRODUCER_ID,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
        ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT,
    }
)
"""Errors which prove that one attempt stored nothing. An earlier attempt may still have stored the same records.

UNKNOWN_TOPIC_OR_PARTITION also follows an append if the topic is deleted meanwhile. That response has an offset.
NOT_LEADER_OR_FOLLOWER and KAFKA_STORAGE_ERROR are not listed, because they can follow an append that survives.
"""


class ClientError(Exception):
    """An error that the Java client has too. Code branches on the class or on `code`; people read `name`."""

    code = ErrorCode.NONE
    """Kafka's error code, or NONE for an error that only clients have."""

    is_never_stored = False
    """Whether the record never left the client, or a broker rejected every attempt before its append."""

    limits: tuple[str, ...] = ()
    """The configs that made the client give up, each as `name=value`."""

    def due_to(self, *limits: str) -> Self:
        """Add configs that made the client give up, and return the error."""
        self.limits += limits
        return self

    @property
    def name(self) -> str:
        """The name of the Java client's exception. A subclass is named after it, without the suffix."""
        return f"{type(self).__name__}Exception"

    @property
    def root_cause(self) -> ClientError:
        """The earlier error that this one only repeats, or else this one."""
        return self.args[0].root_cause if self.args and isinstance(self.args[0], ClientError) else self

    @property
    def is_retriable(self) -> bool:
        """Whether the same request may succeed later."""
        return self.code in RETRIABLE


class BrokerError(ClientError):
    """An error code, usually from a response."""

    def __init__(self, code: ErrorCode, message: str | None = None) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.code.name}: {self.message}" if self.message else self.code.name

    @property
    def name(self) -> str:
        """The name of the Java client's exception for the code."""
        regular = self.code.name.removesuffix("_EXCEPTION").title().replace("_", "")
        return f"{_IRREGULAR_NAMES.get(self.code, regular)}Exception"


class NamedError(ClientError):
    """An error of a library that has a name for each error, instead of a class."""

    def __init__(self, name: str, code: ErrorCode = ErrorCode.NONE) -> None:
        super().__init__(name)
        self.code = code

    @classmethod
    def of(cls, code: ErrorCode) -> Self:
        """Return the error for one of Kafka's codes."""
        return cls(code.name, code)

    @property
    def name(self) -> str:
        """The library's name for the error."""
        return str(self.args[0])


class Timeout(ClientError):
    """A call or a record ran out of time. It may still take effect."""

    code = ErrorCode.REQUEST_TIMED_OUT


class Disconnect(ClientError):
    """A connection failed before the response arrived. The request may have taken effect."""

    code = ErrorCode.NETWORK_EXCEPTION

    def __init__(self, reason: BaseException) -> None:
        super().__init__(reason)
        self.reason = reason
        """What ended the connection: an OSError such as TimeoutError, an EOFError, or MalformedMessage."""


class UnsupportedVersion(ClientError):
    """The broker supports no version of an API that the client can use."""

    code = ErrorCode.UNSUPPORTED_VERSION


class Authentication(ClientError):
    """The broker rejected the client's credentials, or the client rejected the broker's."""

    code = ErrorCode.SASL_AUTHENTICATION_FAILED

    def __init__(self, cause: str, remedy: str) -> None:
        super().__init__(cause, remedy)
        self.cause = cause
        self.remedy = remedy

    def __str__(self) -> str:
        return f"{self.cause} {self.remedy}"


class SslAuthentication(Authentication):
    """The TLS handshake failed for a reason other than a lost connection."""


class IllegalState(ClientError):
    """The application made a call that the client's state does not allow."""


class Kafka(ClientError):
    """A failure without a class of its own: corrupt data, an unexpected code, or the earlier error in its argument."""


class BufferExhausted(Timeout):
    """The producer's buffer had no room for a record within `max.block.ms`."""


class TransactionAborted(ClientError):
    """A record was dropped unsent, because its transaction was aborted."""


class CommitFailed(ClientError):
    """Offsets were not committed, because the consumer is no longer a member of the group's current generation."""
