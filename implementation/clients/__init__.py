"""The client side of a server: the client port, sessions, watches, the data tree and request processing.

Reads are served from the local tree. The leader converts a write to a transaction (`prepare`); once it is
committed, every server applies it (`database`). This package reaches other servers only through
`zabcheck.implementation.replication`.

A lagging server does not break ZooKeeper's *single system image*, which promises only that a session never sees an
older state than it has already seen. A server applies writes in order, so a client could see an older state only by
moving to another server. The client therefore sends the zxid of its latest response when it connects. A server that has
not applied that zxid refuses the connection (``ZooKeeperServer.processConnectRequest``), and the client tries another.
``sync`` makes a server catch up with the leader.

When a client moves to another server, its unanswered writes can still commit. Some clients, including kazoo, restart
their request numbers on each connection. An observer behind an Apache leader can then return an old response for a new
request, as Apache's servers can. Without ``reconfigEnabled``, ``/zookeeper/config`` reflects each server's own
``zoo.cfg``.

May import `zabcheck.implementation.errors`, `zabcheck.implementation.replication`, `zabcheck.formats` and
`zabcheck.model`.
"""
