"""``zabcheck gate``: runs the checks and validations listed in a TOML file and compares them with expectations.

Each *table* of the file expands into one or more *checks*. A check is a command line of ``zabcheck check`` or
``zabcheck validate``, whose parsers alone define the valid options, or of ``zabcheck bugs --jars`` for one bug. Every
check runs in its own process, which isolates its memory use and crashes.

May import ``cli``, ``reports``, ``checker``, ``model``, ``implementation`` and the top-level API modules.
"""
