"""The producers and consumers that scenarios run.

To add one, add a module here with a subclass of `Workload`; it is discovered automatically. `consumers.py` is a short
example. Implement `accepts(client)`, which selects it, and `run()`, which works while `self.should_run` and records its
events with `self.emit`. Stop, kill and pause come from the base class. New scenario keys go in
`scenario/language/keys/clients.py`.
"""
