"""Reconstructs what a recording shows about each server, before any property is checked.

`reducer` turns the events of one log into an immutable `server.ServerHistory`, whose periods say when the server
served and under which leader. `tracker` applies the reducer to all logs, aligns their clocks (`clocks`), counts their
`warnings`, and keeps a `journal` of their `errors` and contacts. Only `probes` and `crash_loops` correct a final state.
`gaps` keeps the account of missing evidence.

An *incarnation* is one run of a server process. A gap in a log may hide a restart, so it also ends the incarnation.

May import `event`, `membership`, `results` and `readers` of `zabcheck.traces`, and msgspec.
"""
