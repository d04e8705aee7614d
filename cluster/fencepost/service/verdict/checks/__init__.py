"""The checks beyond counting outputs. Each module has one contract key, or one kind of finding."""
