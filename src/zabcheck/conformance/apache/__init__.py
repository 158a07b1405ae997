"""Deterministic replay of model runs on Apache ZooKeeper servers.

No jar is patched. A debugger sets breakpoints at the methods where one model step ends and the next begins, and
suspends only the thread that hits one. Resuming that thread until its next breakpoint executes one model step. A *hit*
is a thread suspended at a breakpoint. Proxies between the servers cut and reset links.

The debugger makes some decisions for the servers, so no replay confirms them:

- No timeout expires. The debugger breaks a connection, or interrupts a leader that has lost its quorum in the model.
  ZooKeeper's own test of a leader's quorum never runs, although liveness depends on it.
- It ends an election's `finalizeWait` when the model does.
- For a one-step election, it drops stale votes, sets the round, and cuts links so that the model's candidate can win.
- It sets log batch sizes, and whether a leader's transaction log is small enough to send.

The harness cannot replay a periodic snapshot, a stalled handler, or an interrupted step other than the three of
``conformance.replayable_steps``.

==================  =======================================================================
`jdwp`              a minimal Java Debug Wire Protocol client
`server`            one JVM and its breakpoints
`ensemble`          the JVMs of a run and the links between them
`client`            the clients that issue and verify writes
`host_aliases`      per-server hosts files, which keep the proxies working after ``reconfig``
`reaper`            kills orphaned JVMs
`cds_archive`       class data sharing, for faster JVM startup
`steps`             maps each model transition to debugger actions
`election_steps`    the same for vote-by-vote elections
`state_comparison`  compares a server's memory and disk with the model
`idle`              defines the work that ends a replay, and finds work that is left
`replay`            replays one run
`random_runs`       generates runs
`random_source`     draws the bounds of each run, and discards runs that enter a known deviation
`deviations`        finds the known deviations in a run
`shrink`            minimizes a diverging run
`campaign`          replays many runs and collects the divergences
==================  =======================================================================

May import the rest of ``conformance``, ``checker``, ``model``, ``formats``, ``traces``, ``implementation``, kazoo and
platformdirs.
"""
