"""The stored traces that confirm the branches of the protocol on Apache ZooKeeper; see docs/development/testing.md.

A branch is *confirmed* if a trace that takes it has agreed with every release of its suite. The totals in
docs/accuracy.md omit the branches that those releases exclude, and conditional expressions do not count as branches.
No trace confirms a decision that the debugger makes for the servers; `zabcheck.conformance.apache` lists those.

Suites share a file in traces/ if a script takes the same steps in them. Each file lists its releases, and is named
after the last. For each release and trace that agreed, agreed.csv has a digest of the steps and the compared values.
reasons.toml says why no trace takes a branch: the release excludes it, the harness cannot replay it, or a
bounded search found no witness. `search` repeats those searches, and `power` lists what a suite does not expose. CI
replays one trace with a DIFF on each pinned release. A replay takes about five CPU seconds. No digest covers the
harness, so replay every trace after a change to it.

Real servers reject the model of a neighboring suite: 3.6.4 and 3.8.6 reject each other's, and so do 3.9.2 and 3.9.6. No
trace tells 3.8.7 from 3.9.2, because their models differ only in a shutdown during a periodic snapshot, which the
harness cannot start.
"""
