"""Validates a trace of a model's steps by searching for a run of the model that matches it.

A trace is a list of `LogEntry`, whether it was a service's step log, an ITF trace, or the events that `recorder`
writes. Its entries form *tracks*, whose interleaving may be unknown. A *cut* is the number of entries consumed from
each track. Steps, arguments and state fields may be unobserved.

`binding`, `json_values` and `free_arguments` resolve the entries against a model. `ordering` and `vector_clocks` split
them into tracks. `matcher` compares one entry with one state, in which `large_sets` stores the sets and dicts.
`search` finds a matching run, and `partial_order` does so with fewer interleavings, using `footprints`. If the search
stalls, `abstraction` may prove that no run matches more. `log_validation` runs the searches, `log_mismatch` explains
a rejection, and `log_outcome` builds the `Outcome`.

`pass_rule` repeats the validation wherever the verdict may rest on a guess: with the actions that the trace never logs
(`undeclared_steps`), with other values of unset options (`default_options`, `option_guards`), and with other meanings
of keys (`ambiguity`, `other_times`).

`model_errors` traces an exception in the model, and `model_version` replays a trace of another version of the model.

May import `checker`, msgspec and, within `traces`, the event schema, `results` and `rules.base`.
"""
