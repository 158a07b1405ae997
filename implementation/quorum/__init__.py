"""The event loop of a quorum peer, which runs the handlers of `zabcheck.model.zookeeper` against real I/O.

`peer` owns the *server state*: the model's ``Server`` object, called ``me`` throughout. Its histories and queues
are replaced by versions backed by files and the database (`histories`, `queues`). Handlers update that state and
put messages in the `outbox`, which is flushed only after the state is durable. *Auxiliary* messages are those that
the model does not have: pings, forwarded requests, session revalidation and ``sync``.

May import ``clients``, ``disk``, ``tracing``, ``wire``, ``errors``, ``peer_configuration`` and ``replication`` from
`zabcheck.implementation`, and `zabcheck.checker`, `zabcheck.formats`, `zabcheck.model` and `zabcheck.traces`.
"""
