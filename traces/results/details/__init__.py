"""Typed facts of findings, anomalies and doubts, with one frozen class for each kind.

A *detail* holds the values that a rule compared, and describes them in sentences. A *doubt* is the reason why a
finding is inconclusive. To add a kind of finding, add a member to `FindingKind` and a class to the module for its
evidence.

May import `zabcheck.traces.event`, the model, and msgspec.
"""
