"""Fault parsing, injection and healing.

The path of a fault:

1. A scenario, the CLI, Python or HTTP names a fault from `base/fault_catalogue.py` and a target.
2. `lab/faults/actions.py` parses the target, and finds the node that has a role such as `leader(orders-0)` when the
   fault begins.
3. `lab/faults/injector.py` signals a process (`lab/faults/processes.py`) or sends rules such as "delay this connection"
   to the nodes (`lab/faults/rules.py`), and remembers how to undo the fault.
4. Nodes apply the rules and count the operations that each affects (`runtime/links.py`, `runtime/faulty_disk.py`,
   `server/broker/network/injected_faults.py`).

To add a fault:

1. Add a `FaultKind` to `base/fault_catalogue.py`, with its options, an example and the backends that cannot inject it.
   It must say whether it ends a process (`ends_process`), and whether it can lose the responses of a running node
   (`loses_responses`). Set `signals_clients` if the fault also applies to a client's process. Scenario files, the CLI,
   the HTTP API and the analysis all learn of the fault from this entry.
2. Implement a fault that affects connections or a node's behavior in `lab/faults/rules.py`. One that signals a process
   goes in `lab/faults/processes.py`, and one that sends an admin request in `lab/operations/`. If it blocks links, list
   them in `ResolvedFault.cuts`: its rules and the whole analysis follow from that.
3. A fault on connections or on a node's behavior reaches the node as a rule, such as `DiskRule`. If you add a field to
   a rule, add a field of the same name to its message in `proto/fencepost/rpc/lab.proto`. The simulator works without
   it, but real processes do not.
4. Run `make generate`. It writes the gRPC code, the Python and Java methods, and the reference.
5. In `tests/lab/faults/test_faults_in_simulation.py`, test that the fault takes effect and can be undone. `make test`
   fails if a process fault has no implementation, or if a rule's message lacks a field.

To add an option to an existing fault, define it in `OPTIONS` in the same catalogue, and list it in the fault's entry.
Then continue at step 2.
"""
