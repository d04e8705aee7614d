"""The schema registry, and the serialization options of the console tools."""
