"""The entry point of the process that `subprocess_grading.py` starts."""

from importlib import import_module

from fencepost.runtime.collector import ProcessKind, keep_existing_objects, tune_collector

if __name__ == "__main__":
    import_module("fencepost.runtime.without_hypothesis")
    import_module("fencepost.runtime.bytecode_loader")
    tune_collector(ProcessKind.SUPERVISOR)
    grading = import_module("fencepost.course.assignments.subprocess_grading")
    keep_existing_objects()
    grading.serve()
