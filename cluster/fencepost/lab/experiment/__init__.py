"""Records the experiments that a user makes by hand on a running cluster, so that they can be saved as scenarios.

observer    follows the trace: the topics' layout and configs, losses, and the headline's measurements
traffic     what each client wrote and read. `analysis.outages` measures the waits of its writes
duplicates  the records that retries stored again
operations  what any tool does to topics and to groups' offsets
recording   the result, which `scenario.saving` turns into a scenario
"""
