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

The scores in docs/accuracy.md are those of 19 held-out runs on releases from 3.6.4 to 3.10.0, with the seeds 149500 to
149511, 149600 to 149604, 149642 and 149643. A run is *sound* if it has no loss and ends with equal trees. *Default
logging* is the copy whose logs begin at each server's last start.

The operator causes no power loss, partitions, clock steps or standalone servers. The other results are:

- In no run does `CommittedSurvives` hold at a leader change that lost a write, and no loss is reported falsely.
- With logs that begin after the last election, a loss can pass, but neither of the 2 whose writes are still on a disk.
- With `--restarts` (8 seeds from 146800) and default logging, the 4 rolling restarts pass, and the 4 restarts of all
  servers are inconclusive. With an earlier archive, all 8 pass.
"""
