"""The terminal and JSON output of each command, one module per command.

Most modules have three entry points: ``summarize_*`` builds the default `Summary`, ``print_*`` prints the
``--verbose`` output, and ``serialize_*`` returns the ``--json`` document. The ``*_suite`` modules convert results for
``reports.ci_formats``.

May import ``reports.ci_formats``, ``reports.json``, ``reports.json_keys``, ``reports.text``, ``reports.tty``, the
result types of other layers, and rich.
"""
