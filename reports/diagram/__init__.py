"""Sequence diagrams, state graphs, charts, and the HTML pages that embed them.

A `Diagram` (`data`) is plain data: a *lane* per actor, a *row* per step or event, and an *arrow* per message.
`from_trace` and `from_recording` build one; `svg` (with `layout`), `page`, `terminal` and `export` render it. For
example, ``render_sequence_svg(build_trace_diagram(trace))`` draws a `Trace` from
`zabcheck.checker.counterexample.builder`.

May import ``reports.ci_formats``, ``reports.json_keys``, ``reports.text``, ``reports.tty``, the result and event types
of ``checker`` and ``traces``, and rich, jinja2, markupsafe and networkx.
"""
