"""Many copies of each busy ensemble while it is sound, and two after it has lost transactions or diverged.

The files are copied from running servers, one server after another, during up to 80 writes per second. Each ensemble is
copied four times. One event precedes each copy: a lagging follower, a purge, a reconfiguration, or a server's restart,
kill, pause or wipe. Some copies are made with one or all servers stopped.

Some copies have complete text logs. The others have saved `srvr` output, and text logs that begin at a random line or
are *cut*: they begin after the last election, or at their server's last start. `validate` must report `healthy` if the
ensemble serves and is *intact*: its live servers have equal trees, with all acknowledged markers (see `writes`).

Each run ends with one of seven data-losing faults. Five affect a quorum: wiped disks, wiped disks beside lagging
followers, a restored backup, deleted transaction logs, and lost ends of the logs. Two affect one voter: one deleted
transaction log, and a start without snapshots. `validate` then gets one copy with complete text logs, and two with cut
ones.

`score-busy` lists each miss with its path, and saves each text result beside its copy. It reads the disks with its own
record reader:

- Two disks *show an epoch change* if both have the same record directly before the first record of an epoch.
- A disk *shows a loss* if a log or a snapshot has an acknowledged marker that a serving server lacks.

About one seed in seven also deletes and recreates parent znodes, and uses short-lived ACLs. That can trigger
ZooKeeper's bugs in loading a snapshot (docs/found/zookeeper-restart-loses-znode.md), and the run then ends as soon as
the servers' trees differ or a server exits. A snapshot that would load wrongly does not count as damage until a server
loads it.

The scores in docs/accuracy.md are those of 14 held-out seeds from 14950000, on releases from 3.6.2 to 3.10.0. One run
ended early, because a server exited. `validate` could check `UncommittedDiscarded` in all 35 copies whose disks show an
epoch change. No loss passes with logs that begin at the last start. Two pass with logs that begin after the last
election, and `CommittedSurvives` is undecided in both. In one, a disk still has some of the lost writes, but no file
shows that they were committed. That misses a target, as do the share of intact copies that pass, and their median of 12
lines of output.
"""
