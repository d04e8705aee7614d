"""The implementation of Kafka's command-line tools. Their options are defined in `cli/tools`.

Import the submodules directly, so that a command loads only what it uses: confluent-kafka alone takes 0.1 s.
"""
