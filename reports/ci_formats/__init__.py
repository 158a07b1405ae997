"""Report formats for CI services: JUnit XML, SARIF, Markdown job summaries and GitHub annotations.

Each command converts its result to a `Suite` of `Case` objects (`suite`), and each format is rendered from those.

May import ``reports.json``, ``reports.text`` and ``zabcheck.format_versions``.
"""
