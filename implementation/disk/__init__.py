"""Durable storage of one server: the transaction log, snapshots and epoch files.

`storage.Storage` is the blocking interface to the files. `disk_thread.DiskThread` runs its writes in order, off the
event loop. A write is *durable* once the file and, for a new file, its directory have been fsynced. The protocol
decides when to append or truncate; this package only carries that out.

A disk failure stops the server with exit code 2. At startup, the server ignores an incomplete last record in its
transaction log. It refuses to start if a snapshot is missing, if its epochs are inconsistent, or if a transaction log
has a hole or only zeros, as can happen after a power loss. Each snapshot is written atomically, from a copy of the
tree, so the bugs ``overwritten-snapshot`` and ``snapshot-during-shutdown`` have no effect.

May import the modules ``configuration``, ``peer_configuration``, ``errors`` and ``replication`` of
`zabcheck.implementation`, and `zabcheck.durable_sync`, `zabcheck.formats` and `zabcheck.model`.
"""
