"""Output of all commands: terminal text, HTML pages, diagrams, JSON and CI formats.

A report is a pure function of a result object, such as `zabcheck.checker.result.CheckResult`. Nothing here runs a model
or a search, so reports can be regenerated from stored results and tested without a search. The *evidence* of a failure
is a directory with its HTML page, diagram and trace.

Functions are named by their effect: ``format_*`` and ``describe_*`` return text, ``render_*`` return a document,
``serialize_*`` return JSON values, and ``print_*`` write to a console.

May import the result and event types of ``checker``, ``traces`` and ``conformance``, the quorum types of ``model`` and
``formats``, the catalog of properties, and rich, jinja2, markupsafe, msgspec and networkx.
"""
