"""Terminal output that is shared by commands: line layout, summaries, traces, timelines and progress.

May import ``reports.text``, the result, event and error types of ``checker`` and ``traces``, and rich.
"""
