"""The lab: cluster backends, fault injection, and the supervisor behind `fencepost up`.

The names in `__init__.pyi` are imported on first use: commands such as `down` and `ps` need only the errors.
Backends are imported from their own modules, so that a simulation does not load the live runtime, and vice versa.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
