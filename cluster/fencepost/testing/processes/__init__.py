"""The processes that `sim.client` starts.

They all run in the test's interpreter. These modules give each one what an operating system would:

    supervisor      starts a process, reports its exit, and restarts it after a crash
    program         imports and calls a program that is given by name
    namespace       its own modules, environment variables and arguments; `own_code` says which modules
    blocking_calls  `asyncio.run` and its relatives
    process_calls   its own signals and tasks
    localhost       the default address of Kafka

`held_records` examines a process when it ends.

A program that is given as a function shares its modules and objects with the test, so its memory survives a kill.
`reliance` makes a pass inconclusive if it can rest on that memory. Never start such a function by name instead: a fresh
import lacks what the test has changed, so the program could use its real database.
"""
