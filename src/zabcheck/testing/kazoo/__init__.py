"""Model checking of blocking kazoo code against the ZooKeeper service model (limits: docs/guides/kazoo.md).

Each client runs the real `KazooClient` over a `ModelConnection`, with its threads on a cooperative `Scheduler`. Python
cannot copy a running function, so every state is reached by replaying the client from the start, as in stateless model
checking. A *state hash* of the suspended threads merges replays that reach the same state.

May import: `checker`, `model`, `zabcheck.testing`, kazoo and greenlet.
"""
