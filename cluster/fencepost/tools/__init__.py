"""The implementation of Kafka's command-line tools. Their options are defined in `cli/tools`.

Import the files, not this face: a command loads only what it uses, and confluent-kafka alone takes 0.1 s.
"""
