"""Folds that turn trace events into the state keys of the web UI. Each module documents its keys."""
