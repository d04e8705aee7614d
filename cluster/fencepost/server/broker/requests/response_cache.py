"""Caches encoded responses until the metadata changes. Encoding is slow, and clients repeat the same requests."""

from __future__ import annotations

ENTRIES_MAX = 64
REQUEST_BYTES_MAX = 4096
"""Larger requests are rarely repeated, and the cache would have to keep them as keys."""

CacheKey = tuple[int, bytes] | tuple[int, int, bytes]
"""Everything but the metadata that determines a response. The request body comes last."""


class ResponseCache:
    """Encoded responses for one metadata image. The first `put` for another image clears them."""

    def __init__(self) -> None:
        self._offset = -1
        self._responses: dict[CacheKey, bytes] = {}

    def get(self, image_offset: int, key: CacheKey) -> bytes | None:
        """Return the cached response to the same request for the same image, if any."""
        return self._responses.get(key) if image_offset == self._offset else None

    def put(self, image_offset: int, key: CacheKey, response: bytes) -> None:
        """Cache a response, evicting the oldest if the cache is full."""
        if len(key[-1]) > REQUEST_BYTES_MAX:
            return
        if image_offset != self._offset:
            self._offset = image_offset
            self._responses.clear()
        while len(self._responses) >= ENTRIES_MAX:
            del self._responses[next(iter(self._responses))]
        self._responses[key] = response
