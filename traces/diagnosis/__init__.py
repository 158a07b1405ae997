"""Explains the findings of a validation. Nothing here affects a verdict or the status.

`shrink` minimizes the events of each finding. `happens_before` orders events across tracks, and `timeline` merges all
tracks into one order. `lifecycle` follows the *subject* of a finding (a transaction or a lock) along that timeline,
and `root_cause` selects the first faulty step. `copies` finds the files that still have a lost transaction, and
`changed_paths` the znodes that it changed.
`repair` and `resync` decide whether a server can be repaired or reset safely, and `recovery_plan` how to start a
stopped ensemble. `explain` runs these steps, and then `advice`, which alone chooses the operator's action.

`happens_before` orders single events for display, so it corrects smaller clock offsets than `history.clocks` does for
the rules, and also those of captures and clients.

May import `checker`, `model`, msgspec and, within `traces`, the event schema, `ingest`, `results`, `disruptions`,
`restart` and `rule_engine`.
"""
