"""Importing this module hides Hypothesis from the rest of the process. Only Fencepost's own processes import it.

kio registers strategies with Hypothesis wherever that is installed, which takes seconds and leaves a folder behind.
It is a module and not a function, because a fork server can only be told what to import.
"""

import sys

sys.modules.setdefault("hypothesis", None)  # type: ignore[arg-type]  # None makes the import fail
