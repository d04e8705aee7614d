"""Add recording to an existing client by changing its class."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from typing import Any

from fencepost.base.trace.recorder import Recorder

_PREFIX = "_fencepost"


def library_class(client: object, *packages: str) -> type:
    """Return the class of a library from which the client's own class derives, or which it is."""
    return next(base for base in type(client).__mro__ if base.__module__.partition(".")[0] in packages)


def methods_of(recording: type) -> dict[str, Any]:
    """Return the methods that a recording class defines or inherits."""
    return dict(inspect.getmembers(recording, inspect.isfunction))


def record_in_place(
    client: Any, library: type, recorder: Recorder, methods: Mapping[str, Any], **attributes: object
) -> None:
    """Insert recording methods between the application's subclass and the library's class.

    They then receive the library's arguments whatever the subclass accepts, and also the calls that the subclass makes
    itself. The new class belongs to this client alone, so that the client's own attributes stay as they are.
    """
    own = type(client)
    identity = {"__slots__": (), "__module__": own.__module__, "__qualname__": own.__qualname__, "__doc__": own.__doc__}
    # An older release of the library may lack a method, and an application may test for that.
    present = {name: method for name, method in methods.items() if name.startswith(_PREFIX) or hasattr(library, name)}
    unwatched = property(lambda client: super(recorded, client))
    namespace = {**identity, **present, **attributes, "_fencepost": recorder, "_unwatched": unwatched}
    recorded: Any = type(own.__name__, (library,), namespace)
    replacement = recorded if own is library else type(own.__name__, (own, recorded), identity)
    object.__setattr__(client, "__class__", replacement)  # a subclass may reject or forward assignments
