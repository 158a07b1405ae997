"""The event loop of a quorum peer, which runs the handlers of `zabcheck.model.zookeeper` against real I/O.

`peer` owns the *server state*: the model's ``Server`` object, called ``me`` throughout. Its histories and queues
are replaced by versions backed by files and the database (`histories`, `queues`). Handlers update that state and
put messages in the `outbox`, which is flushed only after the state is durable. *Auxiliary* messages are those that
the model does not have: pings, forwarded requests, session revalidation and ``sync``.

ZooKeeper's request processors map to these methods and model handlers. Between them, a transaction waits in ``me``.

- FollowerRequest, ObserverRequest: `LearnerRole.submit` forwards the request to the leader.
- PrepRequest: `LeaderRole.submit` and ``Database.prepare``.
- ProposalRequest: ``leader.propose``.
- SyncRequest: `SyncRequestProcessor` writes ``Server.to_log`` to disk.
- AckRequest, SendAckRequest: `LeaderRole.on_txn_logged` and `LearnerRole.on_txn_logged`, with ``threads.write_next``.
- Commit: ``commit.process_ack``, ``learner.on_commit`` and ``learner.on_inform``.
- ToBeApplied: ``Server.to_apply``, which ``leader.sync_learner`` forwards.
- Final: ``threads.apply_next`` and ``Database.apply``.

The leader answers a learner's ``sync`` with SYNC, right after the COMMIT of the last proposal that preceded the
request. A leader or standalone server handles its own clients' ``sync`` like a read.

The remedies of ``fixed`` that add data to ACKEPOCH or UPTODATE work fully only if both the leader and the learner are
reference servers.

May import ``clients``, ``disk``, ``tracing``, ``wire``, ``errors``, ``peer_configuration`` and ``replication`` from
`zabcheck.implementation`, and `zabcheck.checker`, `zabcheck.formats`, `zabcheck.model` and `zabcheck.traces`.
"""
