"""The parts of the public interface that can be read from the code. Each function maps a subject to its names."""

import inspect
import json
import re
from importlib import import_module

import typer
from tests.released.printed import printed_by

from fencepost.cli import _module
from fencepost.cli.command_list import SECTIONS
from fencepost.testing import pytest_plugin
from fencepost.tools.schemas import registry_server
from fencepost.ui.web import http_api, server

PUBLIC_MODULES = ("fencepost", "fencepost.scenario")
PUBLIC_ROUTE = re.compile(r"\w+ /(api/v1/|metrics$|openapi.json$)")
"""The other routes belong to the web UI."""


def commands():
    app = typer.Typer(add_completion=False)
    for section in SECTIONS.values():
        for name, command in section.items():
            _module(command.folder, name).register(app)
    return dict(_options("fencepost", typer.main.get_group(app)))


def _options(path, command):
    options = [each for each in command.params if each.param_type_name == "option"]
    flags = [flag for option in options for flag in (*option.opts, *option.secondary_opts)]
    variables = [f"${option.envvar}" for option in options if option.envvar]
    yield path, sorted(flags + variables)
    for name, subcommand in getattr(command, "commands", {}).items():
        yield from _options(f"{path} {name}", subcommand)


def routes():
    guard = server.make_app(0, "token", routes=http_api.api_routes(api=None))
    web = [f"{method} {route.path}" for route in guard._app.routes for method in getattr(route, "methods", ())]
    web = [route for route in web if PUBLIC_ROUTE.match(route)]
    registry = [f"{method} {path}" for method, path, _ in registry_server._ROUTES]
    return {"web server": sorted(web), "schema registry": sorted(registry)}


def http_fields():
    return _properties(http_api.openapi()["components"]["schemas"])


def scenario_keys():
    schema = json.loads(printed_by("schema"))
    return _properties({"scenario": schema, **schema.get("$defs", {})})


def _properties(schemas):
    return {name: sorted(schema["properties"]) for name, schema in schemas.items() if "properties" in schema}


def python_names():
    """Return the members of each public class, the parameters of each function, and the pytest fixtures."""
    fixtures = [value.name for value in vars(pytest_plugin).values() if hasattr(value, "_fixture_function")]
    names = {"pytest fixtures": sorted(fixtures)}
    for path, value in _public_objects():
        if inspect.isclass(value):
            members = {*dir(value), *getattr(value, "__dataclass_fields__", ())}
            names[path] = sorted(member for member in members if not member.startswith("_"))
        else:
            names[path] = _parameters(value, inspect.Parameter.POSITIONAL_OR_KEYWORD, inspect.Parameter.KEYWORD_ONLY)
    return names


def positional_parameters():
    found = {path: _parameters(value, inspect.Parameter.POSITIONAL_OR_KEYWORD) for path, value in _public_objects()}
    return {path: parameters for path, parameters in found.items() if parameters}


def _parameters(value, *kinds):
    if not inspect.isfunction(value):
        return []
    parameters = inspect.signature(value).parameters
    return [name for name, parameter in parameters.items() if parameter.kind in kinds and name != "self"]


def _is_own_method(member):
    """The parameters of a method that a model inherits depend on the installed version of pydantic."""
    return inspect.isfunction(member) and not member.__module__.startswith("pydantic")


def _public_objects():
    yield "fencepost.Cluster.__init__", import_module("fencepost").Cluster.__init__
    for module in map(import_module, PUBLIC_MODULES):
        for name in module.__all__:
            path, value = f"{module.__name__}.{name}", getattr(module, name)
            yield path, value
            if inspect.isclass(value):
                methods = inspect.getmembers(value, _is_own_method)
                yield from ((f"{path}.{name}", method) for name, method in methods if not name.startswith("_"))
