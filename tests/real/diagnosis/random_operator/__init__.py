"""A random operator: seeded sequences of ordinary actions on real servers, and whether they lost a transaction.

While clients write, it applies random actions to one or more servers: stop, kill, start, wipe, back up, restore, purge,
delete the transaction logs, and change the server list, by editing it or by `reconfig`. The run continues with writes
and a failover, even after a loss. With `--restarts`, the only action is a rolling or a full restart.

At the end of a run, the test pauses all servers, and copies their text logs (INFO), configurations and disks. It
validates this complete copy, and two copies with saved `srvr` output and cut text logs, which begin after the last
election or at their server's last start.

The test also makes an archive before each action, to see whether that makes up for cut logs. `validate` gets the final
files and one archive: the last before data was lost, or the first if nothing was lost.

A run has lost data if a serving server applied the creation of a session or a marker (see `writes`), and the live
leader of a later epoch lacks that transaction. In the following cases, either verdict of `validate` is reasonable, so
the run is not scored:

- A quorum logged the lost transaction, but no server was seen to apply it. The test sees only markers and lasting
  sessions.
- Only an earlier epoch, which still serves, lacks the transaction.
- No disk has the transaction, and no epoch has followed.
- No loss was observed, but a leader's state could not be read.

The scores in docs/accuracy.md are those of 80 held-out seeds from 105800, on 3.8.0, 3.8.6 and 3.9.6. Two of these runs
are not scored, for the first of these reasons.

The operator causes no power loss, partitions, clock steps or standalone servers. The other results of those seeds are:

- In no run does `CommittedSurvives` hold at a leader change that lost a write.
- Of the 38 runs without a loss that end with equal trees, 33 are `healthy` with complete text logs. With an earlier
  archive, `validate` confirms for 24 that the archive's commits survive.
- Of the 17 runs with a lost write that is still on some disk, one is wrongly `healthy` with rotated text logs.
- A run that lost writes after an archive was made is never `healthy` with that archive.
"""
