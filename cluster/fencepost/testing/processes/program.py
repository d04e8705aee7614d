"""A program that `sim.client` is given by name: `shop.worker:main`, or `shop.worker` as for `python -m`."""

from __future__ import annotations

import inspect
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from importlib.util import find_spec, module_from_spec
from operator import attrgetter
from typing import Any

from fencepost.runtime.sim.patches import outside_simulation
from fencepost.testing.processes.blocking_calls import call_blocking, run_and_clean_up
from fencepost.testing.processes.namespace import FreshModules, Namespace
from fencepost.testing.processes.own_code import SIMULATOR_PACKAGES, package_of


class InvalidProgram(ValueError):
    """The arguments of `sim.client` name nothing that can run. A restart would not help."""


def name_of(function: Callable[..., object]) -> str | None:
    """Return the name under which a fresh import has a function. A closure or a bound method has none."""
    module, path = getattr(function, "__module__", None) or "__main__", getattr(function, "__qualname__", "")
    is_importable = module != "__main__" and package_of(module) not in SIMULATOR_PACKAGES
    try:
        is_named = is_importable and attrgetter(path)(sys.modules.get(module)) == function
    except AttributeError:
        return None
    return f"{module}:{path}" if is_named else None


class Program:
    """See `Sim.client` for the arguments. Raises InvalidProgram."""

    def __init__(
        self,
        name: str,
        *,
        args: Sequence[Any],
        kwargs: Mapping[str, Any],
        env: Mapping[str, str],
        fresh: Sequence[str],
        shared: Sequence[str],
    ) -> None:
        self._name, self._args, self._kwargs, self._shared = name, args, kwargs, shared
        self._module, _, self._function = name.partition(":")
        self._require_valid(env, fresh)
        self._environment = {**os.environ, **env}
        script = [] if self._function else ["__main__"]
        self._fresh = FreshModules([package_of(self._module), *script, *fresh], shared)
        with outside_simulation():
            for module in shared:
                import_module(module)

    def _invalid(self, problem: str) -> InvalidProgram:
        return InvalidProgram(f"sim.client cannot run {self._name!r}: {problem}")

    def _require_valid(self, env: Mapping[str, object], fresh: Sequence[str]) -> None:
        words = self._name.replace(":", ".", 1).replace("-", "_").split(".")
        if not all(word.isidentifier() for word in words) or self._module.endswith(".py"):
            raise self._invalid('name a module and its function, as in "shop.worker:main", or only a module.')
        if self._module == "__main__":
            raise self._invalid("the running script cannot be imported again. Move the function to a module.")
        for name, value in env.items():
            if not isinstance(value, str):
                raise self._invalid(f"env has {value!r} for {name}. Write a string.")
        if not self._function and (self._kwargs or not all(isinstance(word, str) for word in self._args)):
            raise self._invalid("a module takes only strings in args. To pass objects, name a function.")
        if reserved := SIMULATOR_PACKAGES.intersection(map(package_of, [self._module, *fresh])):
            raise self._invalid(f"{min(reserved)} cannot be imported afresh, because the simulator uses it.")
        if any(f"{self._module}.".startswith(f"{name}.") for name in self._shared):
            raise self._invalid("shared includes its own module, so a kill would lose nothing. Share only a part.")

    def new_namespace(self) -> Namespace:
        """Return the namespace for one start."""
        command_line = [] if self._function else self._args
        return Namespace(self._fresh, self._environment, [self._module, *command_line])

    async def run(self) -> None:
        """Import the program into the current namespace, and run it until it exits."""
        result = await call_blocking(self._start)
        if inspect.isawaitable(result):
            await run_and_clean_up(result)
        elif type(result) is int:  # as in `sys.exit(main())`
            raise SystemExit(result)

    def _start(self) -> object:
        for name in self._shared:  # Python binds a module to its package only when it loads the module
            package, _, module = name.rpartition(".")
            if package:
                vars(import_module(package)).setdefault(module, sys.modules[name])
        if self._function:
            return self._call_function()
        self._run_module()
        return None

    def _call_function(self) -> object:
        module = import_module(self._module)
        try:
            function = attrgetter(self._function)(module)
        except AttributeError as error:
            raise self._invalid(f"{error}. Correct the name.") from None
        if not callable(function):
            raise self._invalid(f'it is not a function. Name the method that runs it, such as "{self._name}.run".')
        try:
            inspect.signature(function, follow_wrapped=False).bind(*self._args, **self._kwargs)
        except TypeError as error:
            raise self._invalid(f"{error}. Pass its arguments with args=[...] or kwargs={{...}}.") from None
        return function(*self._args, **self._kwargs)

    def _run_module(self) -> None:
        spec: Any = find_spec(self._module)
        if spec is not None and spec.submodule_search_locations is not None:
            spec = find_spec(f"{self._module}.__main__")
        if spec is None:
            raise self._invalid("there is no such module. Correct the name, or add its folder to sys.path.")
        module = sys.modules["__main__"] = module_from_spec(spec)
        module.__name__ = "__main__"
        exec(spec.loader.get_code(spec.name), vars(module))
