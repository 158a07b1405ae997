"""Server-to-server connections, and conversion between the model's messages and ZooKeeper's wire formats.

`election_channel` and `notifications` cover the election port; `quorum_connection` and `quorum_messages` cover the
quorum port. `zabcheck.implementation.quorum` decides when to send messages and how to handle them.

May import `zabcheck.implementation.disk`, `zabcheck.implementation.replication`, `zabcheck.checker`,
`zabcheck.formats` and `zabcheck.model`.
"""
