"""The reference server: a ZooKeeper server whose protocol logic is the model's own handlers.

The handlers in `zabcheck.model.zookeeper` make every protocol decision. This package adds sockets, durable storage,
clients and timeouts, using ZooKeeper's file and wire formats. The entry points are `quorum_server` (a member of an
ensemble) and `standalone`. `replication` defines the interface between the client side (`clients`) and the
replication side (`quorum`, `disk`, `wire`). `tracing` records a server's events, and `local` runs an ensemble of
processes with fault injection. `ensemble` and `plan` only preserve former public names.

May import `zabcheck.formats`, `zabcheck.model`, `zabcheck.traces`, `zabcheck.checker` and dpkt. Imports between the
sub-packages and modules of this package must be acyclic.
"""
