"""Explains each interval in which the ensemble or a server did not serve. Nothing here changes the status.

`absences` finds the intervals of each server. Four modules collect the `clues` of one absence: from the server's
`errors` (see `known_errors`), its `process`, its `snapshots` and its `links` (see `hearing`). `selection` keeps the
strongest clues and merges them into causes, `next_step` finds the remedy for the first, and `builder` assembles
the results.

May import `event`, `history`, `incidents`, `membership` and `results` of `zabcheck.traces`.
"""
