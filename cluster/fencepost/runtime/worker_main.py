"""The entry point of a `Worker` process."""

from importlib import import_module

from fencepost.runtime.worker import serve

if __name__ == "__main__":
    import_module("fencepost.runtime.without_hypothesis")
    import_module("fencepost.runtime.bytecode_loader")
    serve()
