"""The client side of a server: the client port, sessions, watches, the data tree and request processing.

Reads are served from the local tree. The leader converts a write to a transaction (`prepare`); once it is
committed, every server applies it (`database`). This package reaches other servers only through
`zabcheck.implementation.replication`.

May import `zabcheck.implementation.errors`, `zabcheck.implementation.replication`, `zabcheck.formats` and
`zabcheck.model`.
"""
