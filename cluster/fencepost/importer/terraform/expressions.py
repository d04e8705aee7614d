"""Evaluates Terraform's expressions as far as the files determine them. Everything else raises `Unresolved`."""

from __future__ import annotations

import json
import math
import operator
import re
import textwrap
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial, reduce
from pathlib import Path
from typing import Any

import yaml

from fencepost.importer.limits import Budget
from fencepost.importer.terraform.syntax import Node, parse_expression, parts, source_of
from fencepost.importer.terraform.values import (
    FUNCTIONS,
    StringSet,
    Unresolved,
    entries,
    equals,
    fully_known,
    known,
    to_bool,
    to_index,
    to_number,
    to_set,
    to_text,
)
from fencepost.lab.text_files import read_text

INVALID = (ArithmeticError, AttributeError, LookupError, TypeError, ValueError, yaml.YAMLError)
"""What an expression raises where Terraform would report an error, such as for a missing key."""

_CHARACTER_COST = 1 / 200
_ELEMENT_COST = 1 / 4
_CONSTANT_TIME_FUNCTIONS = ("element", "length", "lookup")

_OPERATORS: Mapping[str, tuple[Callable[[Any, Any], Any], Callable[[Any], Any]]] = {
    "+": (operator.add, to_number),
    "-": (operator.sub, to_number),
    "*": (operator.mul, to_number),
    "/": (lambda left, right: to_number(left / right), to_number),
    "%": (lambda left, right: to_number(math.fmod(left, right)), to_number),
    "<": (operator.lt, to_number),
    "<=": (operator.le, to_number),
    ">": (operator.gt, to_number),
    ">=": (operator.ge, to_number),
    "==": (equals, fully_known),
    "!=": (lambda left, right: not equals(left, right), fully_known),
    "&&": (operator.and_, to_bool),
    "||": (operator.or_, to_bool),
}
"""Each operator, and the conversion of its operands."""


@dataclass(frozen=True)
class Scope:
    """The names that an expression can use, and the folder of the root module, where relative paths begin."""

    names: Mapping[str, Any]
    folder: Path
    budget: Budget
    """The work that remains for the whole import, in evaluations of one node."""

    def with_names(self, names: dict[str, Any]) -> Scope:
        """Return an inner scope."""
        return Scope({**self.names, **names}, self.folder, self.budget)

    def element(self, node: Node) -> Any:
        """Like `evaluate`, but return `Unresolved` instead of raising it."""
        try:
            return self.evaluate(node)
        except Unresolved as unresolved:
            return unresolved

    def evaluate(self, node: Node) -> Any:
        """Return an expression's value. Raises Unresolved, or one of INVALID."""
        if node.data not in _RULES:
            raise Unresolved(f"the expression in line {node.meta.line}, whose syntax is not supported")
        value = known(_RULES[node.data](self, node))
        self.budget.spend(1 + len(value) * _CHARACTER_COST if isinstance(value, str) else 1)
        return value

    def spend_on(self, value: Any) -> None:
        """Count a visit of every element. Lists can share elements, so a short file can define a huge value."""
        if isinstance(value, list | dict):
            self.budget.spend(len(value) * _ELEMENT_COST)
            for element in value.values() if isinstance(value, dict) else value:
                self.spend_on(element)
        elif isinstance(value, str):
            self.budget.spend(len(value) * _CHARACTER_COST)

    def convert(self, value: Any, constraint: Node) -> Any:
        """Apply a variable's type, which can make a list a set, and give optional attributes their defaults."""
        self.budget.spend(1)
        call = parts(constraint)[0]
        if isinstance(value, Unresolved):
            return value
        if call.data != "function_call":
            primitive = {"string": to_text, "number": to_number, "bool": to_bool}.get(source_of(call))
            return value if primitive is None or value is None else primitive(value)
        name, (inner, *default) = source_of(parts(call)[0]), parts(parts(call)[1])
        if name == "optional":
            return self.convert(self.evaluate(default[0]) if value is None and default else value, inner)
        if value is None or name == "tuple":
            return value
        if name == "object":
            types = {_key(self, key): type_node for key, type_node in map(parts, parts(parts(inner)[0]))}
            return {key: self.convert(value.get(key), field_type) for key, field_type in types.items()}
        converted = {key: self.convert(element, inner) for key, element in entries(value)}
        if name == "map":
            return converted
        return to_set(list(converted.values())) if name == "set" else list(converted.values())


def _name(scope: Scope, node: Node) -> Any:
    name = source_of(node)
    return scope.names.get(name, Unresolved(name))


def _string(scope: Scope, node: Node) -> Any:
    pieces = [
        scope.evaluate(parts(piece)[0]) if parts(piece) else _unescaped(str(piece.children[0])) for piece in parts(node)
    ]
    return pieces[0] if len(pieces) == 1 else "".join(map(to_text, pieces))


def _unescaped(text: str) -> Any:
    return text[1:] if text.startswith(("$${", "%%{")) else json.loads(f'"{text}"', strict=False)


def _heredoc(scope: Scope, node: Node) -> str:
    marker, *lines, _ = source_of(node).splitlines(keepends=True)
    return _template(scope, textwrap.dedent("".join(lines)) if marker.startswith("<<-") else "".join(lines))


def _template(scope: Scope, text: str) -> str:
    """Interpolate a heredoc or a template file, which the parser leaves as text."""
    done = ""
    while marker := re.search(r"\$\$?\{|%%?\{", text):
        done, text = done + text[: marker.start()], text[marker.end() :]
        if marker[0] in ("$${", "%%{"):
            done += marker[0][1:]
            continue
        ends = (brace.start() for brace in re.finditer("}", text) if marker[0] == "${")
        for end in ends:
            scope.budget.spend(end + len(done) * _CHARACTER_COST)
            if (expression := parse_expression(text[:end])) is not None:
                done, text = done + to_text(scope.evaluate(expression)), text[end + 1 :]
                break
        else:
            raise Unresolved("a template with directives, which are not supported")
    return done + text


def _key(scope: Scope, node: Node) -> str:
    written = source_of(node)
    return written if re.fullmatch(r"[\w-]+", written) else to_text(scope.evaluate(parts(node)[0]))


def _object(scope: Scope, node: Node) -> dict[str, Any]:
    return {_key(scope, key): scope.element(value) for key, value in map(parts, parts(node))}


def _traversal(scope: Scope, node: Node) -> Any:
    base, step = parts(node)
    value = scope.element(base)
    if isinstance(value, Unresolved) and str(value) == source_of(base) and step.data == "get_attr":
        raise Unresolved(source_of(node))  # name the whole reference
    return _step(scope, value, step)


def _step(scope: Scope, value: Any, step: Node) -> Any:
    known(value)
    if step.data in ("attr_splat", "full_splat"):
        values = value if isinstance(value, list) else [] if value is None else [value]
        for at, inner in enumerate(parts(step)):
            if step.data == "attr_splat" and inner.data == "braces_index":  # unlike after [*], it indexes the result
                return reduce(partial(_step, scope), parts(step)[at:], values)
            scope.budget.spend(len(values))
            values = [_step(scope, element, inner) for element in values]
        return values
    key = to_text(scope.evaluate(parts(step)[0])) if step.data == "braces_index" else source_of(step)[1:]
    if isinstance(value, StringSet):
        raise TypeError("a set has no index")
    return value[to_index(key) if isinstance(value, list) else key]


def _conditional(scope: Scope, node: Node) -> Any:
    condition, if_true, if_false = parts(node)
    return scope.evaluate(if_true if to_bool(scope.evaluate(condition)) else if_false)


def _binary(scope: Scope, node: Node) -> Any:
    left, term = parts(node)
    sign, right = parts(term)
    apply, convert = _OPERATORS[source_of(sign)]
    operands = [scope.evaluate(left), scope.evaluate(right)]
    scope.spend_on(operands)
    return apply(*map(convert, operands))


def _unary(scope: Scope, node: Node) -> Any:
    value = scope.evaluate(parts(node)[0])
    return not to_bool(value) if node.children[0] == "!" else -to_number(value)


def _for(scope: Scope, node: Node) -> Any:
    if "..." in node.children:
        raise Unresolved(f"the grouping in line {node.meta.line}, which is not supported")
    intro, *results = parts(node)
    *variables, collection = parts(intro)
    names, pairs = [source_of(variable) for variable in variables], entries(scope.evaluate(collection))
    scope.budget.spend(len(pairs))
    scopes = [scope.with_names(dict(zip(names, pair[-len(names) :], strict=True))) for pair in pairs]
    if results[-1].data == "for_cond":
        (condition,) = parts(results.pop())
        scopes = [inner for inner in scopes if to_bool(inner.evaluate(condition))]
    if node.data == "for_tuple_expr":
        return [inner.element(results[0]) for inner in scopes]
    return {to_text(inner.evaluate(results[0])): inner.element(results[1]) for inner in scopes}


def _call(scope: Scope, node: Node) -> Any:
    name, last = source_of(parts(node)[0]), parts(node)[-1]
    if name not in (*FUNCTIONS, "try", "coalesce", "file", "templatefile"):
        raise Unresolved(f"the function {name}(), which is not supported")
    arguments = parts(last)
    if name == "try":
        for argument in arguments[:-1]:
            with suppress(LookupError, TypeError):  # a missing key, or an attribute of null
                return scope.evaluate(argument)
        return scope.evaluate(arguments[-1])
    values = [scope.element(argument) for argument in arguments]
    if "..." in last.children:
        values += known(values.pop())
    if name == "coalesce":  # the arguments after its result may be unresolved
        return [candidate for candidate in values if candidate not in (None, "")][0]  # noqa: RUF015 - IndexError is for try()
    values = list(map(known, values))
    if name not in _CONSTANT_TIME_FUNCTIONS:
        scope.spend_on(values)
    if name in FUNCTIONS:
        scope.budget.spend(_extra_cost(name, values))
        return _apply(name, values)
    text = read_text(scope.folder / values[0])
    return text if name == "file" else _template(Scope(values[1], scope.folder, scope.budget), text)


def _extra_cost(name: str, values: list[Any]) -> float:
    """Return the cost of a call that grows faster than its arguments. It must be known before the call."""
    match name, values:
        case "replace", [str(text), str(old), str(new)]:
            return text.count(old) * len(new) * _CHARACTER_COST
        case "join", [str(separator), list(elements)]:
            return len(elements) * len(separator) * _CHARACTER_COST
        case "split", [str(separator), str(text)]:
            return text.count(separator) * _ELEMENT_COST
        case "yamldecode", [str(text)]:
            return len(text) * _ELEMENT_COST
        case "distinct" | "toset", [list(elements)] if name == "distinct" or not all(
            isinstance(element, str) for element in elements
        ):
            return len(elements) ** 2 * _CHARACTER_COST
    return 0


def _apply(name: str, values: list[Any]) -> Any:
    try:
        return FUNCTIONS[name](*values)
    except TypeError:
        if None in values:
            raise
        # Terraform may convert such arguments, so try() must not take its fallback.
        raise Unresolved(f"arguments of {name}() that are not supported") from None


_RULES: Mapping[str, Callable[[Scope, Node], Any]] = {
    **dict.fromkeys(("expr_term", "interpolation"), lambda scope, node: scope.evaluate(parts(node)[0])),
    **dict.fromkeys(("int_lit", "float_lit"), lambda _, node: to_number(source_of(node))),
    **dict.fromkeys(("heredoc_template", "heredoc_template_trim"), _heredoc),
    **dict.fromkeys(("get_attr_expr_term", "index_expr_term"), _traversal),
    **dict.fromkeys(("attr_splat_expr_term", "full_splat_expr_term"), _traversal),
    **dict.fromkeys(("for_tuple_expr", "for_object_expr"), _for),
    "literal_value": lambda _, node: json.loads(source_of(node)),
    "tuple": lambda scope, node: [scope.element(child) for child in parts(node)],
    "identifier": _name,
    "string": _string,
    "object": _object,
    "conditional": _conditional,
    "binary_op": _binary,
    "unary_op": _unary,
    "function_call": _call,
}
"""How to evaluate each rule of python-hcl2's grammar."""
