"""Model checking of blocking kazoo code against the ZooKeeper service model (limits: docs/guides/kazoo.md).

Each client runs the real `KazooClient` over a `ModelConnection`, with its threads on a cooperative `Scheduler`. Python
cannot copy a running function, so every state is reached by replaying the client from the start, as in stateless model
checking. A *state hash* of the suspended threads merges replays that reach the same state.

The check stops, with the line and the reason, at what it cannot model:

- sockets, subprocesses, file writes, asyncio, ``secrets``, and endless loops that keep reaching new states;
- two clients in use at once, ``client_id=``, and gevent or eventlet handlers;
- container and TTL znodes, persistent watches, ``reconfig()``, four-letter commands and ``/zookeeper``;
- arithmetic on zxids or session ids, and a comparison of a clock reading or random number that was stored in a znode;
- the exact value of a random number with more than 16 outcomes, which code can still multiply by a constant, compare
  with one, or sleep for;
- an ``id()`` or a string's ``hash()`` that is reduced (``hash(job) % 2``), sent to ZooKeeper or computed at import.
  These differ between processes, unlike ``zlib.crc32()``.

May import: `checker`, `model`, `zabcheck.testing`, kazoo and greenlet.
"""
