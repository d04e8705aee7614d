"""Fencepost: a Kafka-compatible cluster you can break.

The public Python API. `__init__.pyi` lists its names, and each is imported on first use.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
