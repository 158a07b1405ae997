"""Typed facts of findings, anomalies and doubts, with one frozen class for each kind.

A *detail* holds the values that a rule compared. It contains no prose: `zabcheck.reports.text.findings` renders the
sentences. A *doubt* is the reason why a finding is inconclusive. To add a kind of finding, add a member to
`FindingKind`, a class to the module for its evidence, and a function that renders the class.

May import `zabcheck.traces.event`, types of the model, and msgspec.
"""
