"""The scenario language and its runner. A scenario has one cluster, its clients, a fault schedule and checks.

`__init__.pyi` lists the package's interface: read a document, build plans from it, and run a plan on a backend.
Each name is imported on first use, so that reading a scenario does not load the simulator and the server.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
