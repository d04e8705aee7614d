"""Reads the settings of Kafka clients from an application's own files, for `config-from` and `fencepost import`.

    syntax.py        text to entries: properties, INI, JSON, YAML and TOML
    sections.py      the entries of one section, in the library's own names or in .NET's (dotnet.py)
    spring.py        the entries under `spring.kafka`, with their profiles (profiles.py) and spring_listener.py
    entries.py       one entry to a setting, with its placeholders resolved (placeholders.py)
    names.py         what an entry is: a setting, an address or login, or something of the application's
    reader.py        one or more files to a `Reading`
    config_from.py   merges a `Reading` into a client of a scenario
    precedence.py    lets the scenario's own keys and overrides win
    advice.py        finds where in the file a new value belongs

Files hold passwords, so no message quotes a line, and only the values of known settings leave this package.
"""
