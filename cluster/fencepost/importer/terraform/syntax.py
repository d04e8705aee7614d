"""Parses HCL with python-hcl2 into blocks, whose attributes are syntax trees."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

import hcl2
from lark import LarkError, Tree

from fencepost.importer.limits import TERRAFORM_BYTES_MAX, too_large
from fencepost.tools.errors import usage

Node = Tree[Any]

FROM_STATE = "import the state: terraform show -json | fencepost import -"


@dataclass
class Block:
    """A file or a block. `labels` begin with its type: `resource`, `kafka_topic`, `orders`."""

    labels: tuple[str, ...] = ()
    attributes: dict[str, Node] = field(default_factory=dict)
    blocks: list[Block] = field(default_factory=list)


def parse_file(text: str, source: str) -> Block:
    """Raises LabError without quoting the text, which may hold a secret."""
    if len(text) > TERRAFORM_BYTES_MAX:
        raise too_large(f"{source} has", TERRAFORM_BYTES_MAX >> 20, "MiB of Terraform", f"Instead, {FROM_STATE}")
    try:
        return _block(hcl2.parses_to_tree(text))
    except (LarkError, RecursionError) as error:
        where, remedy = source, f"Check it with `terraform validate`. If it is valid, {FROM_STATE}"
        if hasattr(error, "line"):
            where, line = f"{source}, line {error.line},", "".join(text.split("\n")[error.line - 1 : error.line])
            remedy = _invisible_cause(line) or remedy
        raise usage(f"{where} has syntax that Fencepost cannot read as Terraform.", remedy) from None


@lru_cache(maxsize=1024)  # each instance of a module has the same templates
def parse_expression(text: str) -> Node | None:
    """Return None if the text is not one expression."""
    try:
        return _block(hcl2.parses_to_tree(f"value = ({text})")).attributes["value"]
    except LarkError:
        return None


def parts(node: Node) -> list[Node]:
    """Return a node's children without punctuation and comments."""
    return [child for child in node.children if isinstance(child, Tree) and child.data != "new_line_or_comment"]


def source_of(node: Node) -> str:
    """Return a node's tokens as one string."""
    return "".join(node.scan_values(lambda token: token is not None)).strip()


def _invisible_cause(line: str) -> str:
    if re.search(r"<<-?[\w-]+\s+$", line):
        return "Remove the spaces after the heredoc's marker."
    hidden = [character for character in line.expandtabs() if not character.isprintable()]
    return f"Remove the invisible character U+{ord(hidden[0]):04X}." if hidden else ""


def _block(node: Node) -> Block:
    *labels, body = parts(node)
    block = Block(tuple(source_of(label).strip('"') for label in labels))
    for item in parts(body):
        if item.data == "block":
            block.blocks.append(_block(item))
        else:
            name, value = parts(item)
            block.attributes[source_of(name)] = value
    return block
