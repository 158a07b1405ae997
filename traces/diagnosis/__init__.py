"""Explains the findings of a validation. Nothing here affects a verdict or the status.

`shrink` minimizes the events of each finding. `happens_before` orders events across tracks, and `timeline` merges all
tracks into one order. `lifecycle` follows the *subject* of a finding (a transaction or a lock) along that timeline,
and `root_cause` selects the first faulty step. `copies` finds the files that still have a lost transaction.
`advice` recommends the next step for an incident, and `resync` decides whether a server can be reset safely.

May import `checker`, `model`, msgspec and, within `traces`, the event schema, `ingest`, `results` and
`rule_engine`.
"""
