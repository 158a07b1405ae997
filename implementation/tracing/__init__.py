"""The event trace that a server writes about itself, for `zabcheck validate`.

`tracer` derives events from state changes, packets and model events. `trace_file` writes them as JSON Lines to a
rotating set of *segment* files.

Each event is written before its step takes visible effect. A standalone server records nothing.

May import `zabcheck.implementation.disk`, `zabcheck.implementation.wire`, `zabcheck.formats`, `zabcheck.model` and
`zabcheck.traces`.
"""
