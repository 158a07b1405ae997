"""Builds the incident timeline from server logs. Also estimates the clock offsets that other rules use.

Logs in different time zones arrive out of order. So `rule` keeps a bounded history for each server, and merges the
histories at the end: `clocks` aligns them, `intervals` finds the periods without a leader, and `warnings` counts
the symptoms.

May import the event schema, `membership`, `results`, `readers` and the base class of rules.
"""
