"""Names the setting with which a broker would serve a request that Kafka 4.0 removed (KIP-896)."""

from __future__ import annotations

import logging

from fencepost.base.kafka_releases import LAST_WITH_ZOOKEEPER
from fencepost.base.limits import REMOVED_REQUESTS_LOGGED_MAX
from fencepost.base.plain_text import shown
from fencepost.protocol.wire import ApiKey, RequestHeader
from fencepost.server.broker.client_trace import ConnectionTrace
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.registry import API_BY_KEY, served_apis

log = logging.getLogger(__name__)

_FOR_OFFSETS_IN_ZOOKEEPER = ((ApiKey.OFFSET_COMMIT, 0), (ApiKey.OFFSET_FETCH, 0))
"""These get an error in every release, so no setting helps."""

_REMEDY = (
    f"To serve it, behave as Kafka {LAST_WITH_ZOOKEEPER}: set FENCEPOST_KAFKA_VERSION={LAST_WITH_ZOOKEEPER} for the "
    f"image, or pass --kafka-version {LAST_WITH_ZOOKEEPER} to `fencepost up`. That needs a cluster without data."
)


def report_if_removed(context: BrokerContext, trace: ConnectionTrace, header: RequestHeader) -> None:
    """Trace that an older release serves a rejected request, and log the remedy once per client and request."""
    if context.is_controller or not _is_served_before_4(header.api_key, header.version):
        return
    trace.older_release = LAST_WITH_ZOOKEEPER
    client, request = shown(header.client_id, 100), f"{API_BY_KEY[header.api_key].name} version {header.version}"
    logged = context.removed_requests_logged
    if (client, request) in logged:
        return
    if len(logged) >= REMOVED_REQUESTS_LOGGED_MAX:
        del logged[next(iter(logged))]
    logged[client, request] = None
    log.warning("%s sent %s, which Kafka 4.0 removed. %s", client, request, _REMEDY)


def _is_served_before_4(api_key: int, version: int) -> bool:
    older = served_apis(LAST_WITH_ZOOKEEPER, True).get(api_key)
    is_removed = older is not None and older.oldest <= version < API_BY_KEY[api_key].oldest
    return is_removed and (api_key, version) not in _FOR_OFFSETS_IN_ZOOKEEPER
