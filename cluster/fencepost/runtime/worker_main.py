"""The entry point of a `Worker` process."""

from fencepost.runtime.worker import serve

if __name__ == "__main__":
    serve()
