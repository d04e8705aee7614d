"""Rejects the share group APIs while `share.version` is 0 (Kafka: `KafkaApis.isShareGroupProtocolEnabled`)."""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.requests.error_responses import error_response
from fencepost.server.broker.requests.request import Request, ResponseSlot, Serve
from fencepost.server.metadata import SHARE_FEATURE, feature_level


def if_share_groups_enabled(serve: Serve) -> Serve:
    """Wrap a handler so that it responds with UNSUPPORTED_VERSION while share groups are disabled."""

    def serve_if_enabled(context: BrokerContext, request: Request, slot: ResponseSlot) -> None:
        if feature_level(context.image(), context.configs, SHARE_FEATURE) > 0:
            serve(context, request, slot)
            return
        body = error_response(context, request, ErrorCode.UNSUPPORTED_VERSION)
        assert body is not None, "only Produce has requests without a response"
        slot.respond(body)

    return serve_if_enabled
