"""Measures a YAML document before it is constructed, because aliases can make a short text very large."""

from __future__ import annotations

import yaml

_NODE_BYTES = 16
"""What an element counts for in the size of a document, apart from its text."""


def expanded_bytes(document: yaml.Node) -> int:
    """Return a document's size with its aliases written out. One that contains itself raises RecursionError."""
    sizes: dict[int, int] = {}

    def size_of(node: yaml.Node) -> int:
        if isinstance(node, yaml.ScalarNode):
            return _NODE_BYTES + len(node.value)
        if id(node) not in sizes:
            is_mapping = isinstance(node, yaml.MappingNode)
            children = [child for pair in node.value for child in pair] if is_mapping else node.value
            sizes[id(node)] = _NODE_BYTES + sum(map(size_of, children))
        return sizes[id(node)]

    return size_of(document)
