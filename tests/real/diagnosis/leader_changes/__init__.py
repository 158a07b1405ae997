"""Campaigns that score the verdicts at single leader changes: sound failovers, and losses with cut logs.

`fail-over` replaces the leader of a busy ensemble four times: it kills, stops, pauses and partitions the leader, in a
random order, while a client writes to it. The partition needs root. Even seeds have three voters, and odd seeds have
five. Each old leader rejoins before the next fault. The test then copies the appended INFO logs and the disks, while
clients write. It scores an ensemble only if that is intact after the copy, as `busy` defines it.

`lose` records each schedule of `bugs --jars` that loses a write, on the latest installed release that has the bug. It
copies the servers before and after the crashed ones rejoin. `operate --losing` runs only those plans of the random
operator that wipe, restore or delete the logs of a majority. In both, the clients observe the loss.

`score-cuts` validates each loss with and without disks. It cuts one server's text log at a time, at each start and at
the beginning and the end of each election, and drops either the earlier or the later part. It also lets all logs begin
at the election of each leader. `CommittedSurvives` must never hold at the change that lost the write. It can hold for
the recording if all logs begin after the loss.

The scores in docs/accuracy.md are those of `fail-over` with seeds 14940000 to 14940009 on 3.8.4 to 3.9.5, and of
`operate --losing` with seeds 74001 to 74057, 74201 and 74204 on 3.8.0, 3.8.6 and 3.9.6.

Six of the ten ensembles of `fail-over` are `healthy`. The others are inconclusive, because the copies have no probe,
and a start from their disks could lose writes.

A *view* of `score-cuts` is one distinct combination of disks and cuts. The 7 write-losing schedules have 1,256 views,
and 21 losses of the random operator have 3,702. With complete logs and disks, all 28 are reported as `data loss`.
`CommittedSurvives` holds at the change that lost in no view. It holds for the recording in 9 views of the operator's
losses, in which all logs begin after the loss. In 101 views, another change than the one that lost is `violated`.
"""
