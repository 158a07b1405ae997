"""Durable storage of one server: the transaction log, snapshots and epoch files.

`storage.Storage` is the blocking interface to the files. `disk_thread.DiskThread` runs its writes in order, off the
event loop. A write is *durable* once the file and, for a new file, its directory have been fsynced. The protocol
decides when to append or truncate; this package only carries that out.

May import the modules ``configuration``, ``peer_configuration``, ``errors`` and ``replication`` of
`zabcheck.implementation`, and `zabcheck.durable_sync`, `zabcheck.formats` and `zabcheck.model`.
"""
