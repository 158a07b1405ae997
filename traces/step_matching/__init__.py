"""Validates a recording of a model's own steps by searching for a run of the model that matches it.

Each actor's steps form a track, and the interleaving of the tracks is unknown. Steps, arguments and state fields
may be unobserved. A *cut* is the number of steps consumed from each track.

`recorder` writes such recordings, `tracks` prepares them for `search`, and `rejection` explains a failed search.
`validate` also checks the model's properties on the matching run, and `adapter` converts its result to an
`Outcome`.

A *step log*, which a user's implementation writes, has JSON values, and omits steps without marking the gaps. `binding`
and `json_values` resolve it against a model, `ordering` merges its files, and `log_search` finds a matching run,
with the help of `log_reduction` for files without times.
`log_validation` decides the verdict, `log_mismatch` explains a rejection, and `log_outcome` builds the `Outcome`.

May import `checker`, msgspec and, within `traces`, the event schema, `results` and `rules.base`.
"""
