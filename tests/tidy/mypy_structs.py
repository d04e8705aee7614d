"""A mypy plugin that rejects a msgspec struct as the argument of a function in `dataclasses`.

Structs are declared with `dataclass_transform`, so mypy accepts such a call, which raises TypeError when it runs.
"""

from mypy.plugin import Plugin
from mypy.types import Instance, TypeType, UnionType, get_proper_type

FUNCTIONS = {f"dataclasses.{name}" for name in ("asdict", "astuple", "fields", "replace")}
COMPATIBLE = {"fencepost.base.trace.event.TraceEvent", "fencepost.base.trace.event.Traced"}
"""These structs define `__dataclass_fields__`."""


def is_plain_struct(kind):
    kind = get_proper_type(kind)
    if isinstance(kind, UnionType):
        return any(map(is_plain_struct, kind.items))
    if isinstance(kind, TypeType):
        return is_plain_struct(kind.item)
    bases = {base.fullname for base in kind.type.mro} if isinstance(kind, Instance) else set()
    return "msgspec.Struct" in bases and not bases & COMPATIBLE


def check_call(context):
    if any(map(is_plain_struct, context.arg_types[0])):
        context.api.fail("A struct is not a dataclass: use the function from msgspec.structs", context.context)
    return context.default_return_type


class StructPlugin(Plugin):
    def get_function_hook(self, fullname):
        return check_call if fullname in FUNCTIONS else None


def plugin(_version):
    return StructPlugin
