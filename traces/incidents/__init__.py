"""Describes the health of an ensemble from the histories of its servers. Checks no property.

`timeline` reads all periods of each history, to find the `intervals` without a leader.

May import `event`, `history`, `membership` and `results` of `zabcheck.traces`, and the model.
"""
