"""Runs a kazoo client function ``work(client, me)`` on real servers, and observes the properties that `check` checks.

A *round* (`rounds`) runs ``before``, the clients and ``after`` below a new znode. Each runs in a process of its own
(`client_process`), so that clients share nothing but ZooKeeper. `faults` plans the faults of a round,
`instrumentation` hooks kazoo to find their points, and `injection` injects them. `scheduling` runs the other clients
while one is paused.

May import: `checker`, `zabcheck.model_loader`, `zabcheck.testing`, ``conformance.recipes`` and kazoo.
"""
