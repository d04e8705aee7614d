"""The live runtime: asyncio, grpc.aio, sockets, files, signals and processes.

It is kept thin because the simulator never exercises it. Import its modules directly, so that the launcher starts
without loading what only nodes need.

`runtime.py` assembles a node's runtime from these packages. The lab runs `standalone_node.py` by name in a container.
"""
