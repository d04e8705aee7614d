"""How each Kafka image turns variables and mounted files into server properties. The rules are from its scripts."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

NODE_KEYS = {"process.roles", "listeners", "advertised.listeners", "advertised.host.name", "node.id", "broker.id"}
CLUSTER_ID_VARIABLES = ("CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID")

_SEPARATORS = {"_": ".", "__": "_", "___": "-"}

_SINGLE_COPY = {
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
}
"""The settings of Kafka's sample server.properties that matter in a failure."""

_STANDALONE = {"node.id": "1", "process.roles": "broker,controller", "controller.quorum.voters": "1@localhost"}

_BITNAMI_ALIASES = {
    name: name
    for name in (
        *("ADVERTISED_LISTENERS", "BROKER_ID", "NODE_ID", "PROCESS_ROLES", "LISTENERS", "LOG_DIRS", "NUM_PARTITIONS"),
        *("CONTROLLER_QUORUM_VOTERS", "CONTROLLER_QUORUM_BOOTSTRAP_SERVERS", "ZOOKEEPER_CONNECT"),
        *("AUTO_CREATE_TOPICS_ENABLE", "DEFAULT_REPLICATION_FACTOR", "DELETE_TOPIC_ENABLE", "MESSAGE_MAX_BYTES"),
        *("LOG_FLUSH_INTERVAL_MESSAGES", "LOG_FLUSH_INTERVAL_MS", "LOG_MESSAGE_FORMAT_VERSION", "LOG_SEGMENT_BYTES"),
        *("LOG_RETENTION_BYTES", "LOG_RETENTION_HOURS", "INTER_BROKER_LISTENER_NAME", "LISTENER_SECURITY_PROTOCOL_MAP"),
        *("OFFSETS_TOPIC_REPLICATION_FACTOR", "TRANSACTION_STATE_LOG_MIN_ISR"),
        *("TRANSACTION_STATE_LOG_REPLICATION_FACTOR", "NUM_RECOVERY_THREADS_PER_DATA_DIR", "NUM_IO_THREADS"),
        *("NUM_NETWORK_THREADS", "SOCKET_RECEIVE_BUFFER_BYTES", "SOCKET_REQUEST_MAX_BYTES", "SOCKET_SEND_BUFFER_BYTES"),
    )
} | {"LOGS_DIRS": "LOG_DIRS", "SEGMENT_BYTES": "LOG_SEGMENT_BYTES", "MAX_MESSAGE_BYTES": "MESSAGE_MAX_BYTES"}
"""The variables that also work without `CFG_`, and then take precedence."""


TOPICS_VARIABLE = "KAFKA_CREATE_TOPICS"
TOPIC_SEPARATOR_VARIABLE = "KAFKA_CREATE_TOPICS_SEPARATOR"


@dataclass(frozen=True)
class Image:
    """The rules of one family of images."""

    repository: str
    """A regular expression for the image's name without its registry and tag."""

    log_dir: str
    reads_plain: bool = True
    """Whether any `KAFKA_X` variable sets the config `x`."""

    reads_cfg: bool = False
    """Whether any `KAFKA_CFG_X` variable sets the config `x`."""

    aliases: Mapping[str, str] = field(default_factory=dict)
    defaults: Mapping[str, str] = field(default_factory=dict)
    fallback: Mapping[str, str] = field(default_factory=dict)
    """The configs that apply only if neither a variable nor a file sets any."""

    properties_file: str = ""
    """Where a mounted file is read. Variables override it, unless `file_disables_variables` is set."""

    file_disables_variables: bool = False
    creates_topics: bool = False
    has_confluent_tags: bool = False
    """Whether a tag names a release of Confluent Platform, and not of Kafka."""

    def config_names(self, variables: Iterable[str]) -> dict[str, str]:
        """Return the config that each variable sets, if any. A later variable overrides an earlier one."""
        plain, prefixed, aliased = {}, {}, {}
        for variable in filter(_may_be_config, variables):
            name = variable.removeprefix("KAFKA_")
            if name in self.aliases:
                aliased[variable] = _config_name(self.aliases[name])
            elif name.startswith("CFG_") and self.reads_cfg:
                prefixed[variable] = _config_name(name.removeprefix("CFG_"))
            elif not name.startswith("CFG_") and self.reads_plain:
                plain[variable] = _config_name(name)
        return plain | prefixed | aliased

    def properties(self, environment: Mapping[str, str]) -> tuple[dict[str, str], list[str]]:
        """Return the configs that the variables set, and the names of the Kafka variables that the image ignores."""
        names = self.config_names(environment)
        ignored = [variable for variable in environment if _may_be_config(variable) and variable not in names]
        return {name: environment[variable].strip() for variable, name in names.items()}, ignored

    def kafka_version(self, reference: str) -> tuple[int, int] | None:
        """Return the Kafka release that an image's tag names."""
        tag = re.search(r":(?:2\.1\d-)?(\d{1,2})\.(\d{1,2})[^/]*$", reference.partition("@")[0])
        if tag is None or self is UNKNOWN:
            return None
        major, minor = int(tag[1]), int(tag[2])
        return _kafka_in_confluent_platform(major, minor) if self.has_confluent_tags else (major, minor)


def _kafka_in_confluent_platform(major: int, minor: int) -> tuple[int, int]:
    if major >= 7:
        return major - 4, minor
    if major == 6:
        return 2, minor + 6
    if major >= 4:
        return major - 3, minor
    return (0, 11) if (major, minor) == (3, 3) else (0, 10)


UNKNOWN = Image("", "", reads_cfg=True, creates_topics=True)
"""Any other image. Both forms of variable are assumed to work."""

APACHE = Image(
    "apache/kafka(-native)?",
    "/tmp/kafka-logs",
    fallback=_STANDALONE | _SINGLE_COPY,
    properties_file="/mnt/shared/config/server.properties",
)
CONFLUENT_LOCAL = Image(
    "confluentinc/confluent-local",
    "/tmp/kraft-combined-logs",
    defaults=_STANDALONE | _SINGLE_COPY | {"group.initial.rebalance.delay.ms": "0"},
    has_confluent_tags=True,
)
BITNAMI = Image(
    "bitnami(legacy|secure)?/kafka",
    "/bitnami/kafka/data",
    reads_plain=False,
    reads_cfg=True,
    aliases=_BITNAMI_ALIASES,
    defaults=_SINGLE_COPY,
    properties_file="/bitnami/kafka/config/server.properties",
    file_disables_variables=True,
)
_IMAGES = (
    APACHE,
    Image("confluentinc/cp-(kafka|enterprise-kafka|server)", "/var/lib/kafka/data", has_confluent_tags=True),
    CONFLUENT_LOCAL,
    BITNAMI,
    Image(
        "wurstmeister/kafka",
        "/kafka/kafka-logs",
        defaults=_SINGLE_COPY | {"group.initial.rebalance.delay.ms": "0"},
        creates_topics=True,
    ),
)
LOG_DIRS = tuple(image.log_dir for image in _IMAGES)


def image_of(reference: str) -> Image:
    """Return the rules for an image reference such as `docker.io/apache/kafka:4.2.0`."""
    return next((image for image in _IMAGES if re.search(rf"(^|/){image.repository}([:@]|$)", reference)), UNKNOWN)


def _may_be_config(variable: str) -> bool:
    return variable.startswith("KAFKA_") and not variable.endswith("_COMMAND")


def _config_name(name: str) -> str:
    return re.sub("_{1,3}", lambda match: _SEPARATORS[match[0]], name.lower())


def is_zookeeper_image(reference: str) -> bool:
    """Whether a reference such as `confluentinc/cp-zookeeper:7.6.0` names an image of ZooKeeper."""
    return re.search(r"(?:^|/)(?:cp-)?zookeeper(?:[:@]|$)", reference) is not None


@dataclass(frozen=True)
class ListedTopic:
    """An entry of KAFKA_CREATE_TOPICS. Its counts are as written, and may be empty."""

    name: str
    partitions: str
    replicas: str
    configs: dict[str, str]


def listed_topics(text: str, separators: str) -> list[ListedTopic]:
    """Parse `name:partitions:replicas[:cleanup.policy [--config=name=value]...]` for each topic.

    Whitespace separates topics, and so does each character of `separators`, or else a comma.
    """
    text = re.sub(r"--config\s+", "--config=", text.strip().strip("\"'"))
    topics: list[ListedTopic] = []
    for word in re.findall(rf"[^\s{re.escape(separators or ',')}]+", text):
        if topics and word.startswith("--config="):
            name, _, value = word.removeprefix("--config=").partition("=")
            topics[-1].configs[name] = value
        else:
            name, partitions, replicas, policy = f"{word}:::".split(":")[:4]
            topics.append(ListedTopic(name, partitions, replicas, {"cleanup.policy": policy} if policy else {}))
    return topics
