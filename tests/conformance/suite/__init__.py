"""The stored traces that confirm the branches of the protocol on Apache ZooKeeper; see docs/development/testing.md.

A branch is *confirmed* if a trace that takes it has agreed with every release of its suite. The totals in
docs/accuracy.md omit the branches that those releases exclude, and conditional expressions do not count as branches.

The debugger makes some decisions for the servers, so no replay confirms them:

- No timeout expires. The debugger breaks a connection, or interrupts a leader that has lost its quorum in the model.
  ZooKeeper's own test of a leader's quorum never runs, although liveness depends on it.
- It ends an election's `finalizeWait` when the model does.
- For a one-step election, it drops stale votes, sets the round, and cuts links so that the model's candidate can win.
- It sets log batch sizes, and whether a leader's transaction log is small enough to send.

Packets are not compared field by field, so a wrong field shows only if it changes a server's state. Apache's servers
cannot replay a periodic snapshot. The random traces of `zabcheck conform` also omit:

- ensembles with one server or more than five, late ACKs, and a smaller DIFF window or zxid counter;
- log writes after the connection to the leader closes, which can throw a `NullPointerException` on 3.8;
- a reconfig whose quorum needs a follower that has just disconnected;
- failed log writes before a server starts serving;
- vote-by-vote elections with observers or membership changes, and resets of idle election connections;
- membership changes, on a machine without the address 127.0.0.2, such as macOS.

Suites share a file in traces/ if a script takes the same steps in them. Each file lists its releases, and is named
after the last. For each release and trace that agreed, agreed.csv has a digest of the steps and the compared values.
reasons.toml says why no trace takes a branch: the release excludes it, the harness cannot replay it (14 branches), or a
bounded search found no witness. `search` repeats those searches, and `power` lists what a suite does not expose. CI
replays one trace with a DIFF on each pinned release.

Real servers reject the model of a neighboring suite: 3.6.4 and 3.8.6 reject each other's, and so do 3.9.2 and 3.9.6. No
trace tells 3.8.7 from 3.9.2, because their models differ only in a shutdown during a periodic snapshot, which the
harness cannot start.

The score of `zabcheck conform` on that page is that of 20 traces each on 3.6.4 (`--seed 132036400`), 3.8.7 (`--seed
132038700`) and 3.9.6 (`--seed 132039600`). One trace was drawn again because it entered a known deviation.
"""
