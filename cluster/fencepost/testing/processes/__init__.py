"""The processes that `sim.client` starts.

They all run in the test's interpreter. These modules give each one what an operating system would:

    supervisor      starts a process, reports its exit, and restarts it after a crash
    program         imports and calls a program that is given by name
    namespace       its own modules, environment variables and arguments; `own_code` says which modules
    blocking_calls  `asyncio.run` and its relatives
    process_calls   its own signals and tasks
    localhost       the default address of Kafka

Two others examine a process when it ends: `held_records` and `module_state`. In control runs, `isolation` and
`forgetting` take module state away from a program that is given as a function, and `saved_files` resets
the test's files.
"""
