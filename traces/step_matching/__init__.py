"""Validates a trace of a model's steps by searching for a run of the model that matches it.

A trace is a list of `LogEntry`, whether it was a service's step log, an ITF trace, or the events that `recorder`
writes. Its entries form *tracks*, whose interleaving may be unknown. A *cut* is the number of entries consumed from
each track. Steps, arguments and state fields may be unobserved.

`binding` and `json_values` resolve the entries against a model, `ordering` splits them into tracks, and `matcher`
compares one entry with one state. `search` finds a matching run, and `partial_order` does so with fewer interleavings.
`log_validation` decides the verdict, `log_mismatch` explains a rejection, and `log_outcome` builds the `Outcome`.
`model_version` replays a trace of another version of the model.

May import `checker`, msgspec and, within `traces`, the event schema, `results` and `rules.base`.
"""
