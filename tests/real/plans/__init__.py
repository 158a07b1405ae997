"""An oracle for recovery plans: a program carries out their steps on real servers with damaged data directories.

The test first runs an ensemble under load. Some runs include a membership change, a quorum that begins a conflicting
history, or a leader that lacks a znode. The test then kills all servers, and damages one, most or all disks. It can
tear the last transaction record, change epoch files, delete transaction logs, wipe a disk, rename `version-2`, or
restore a backup. If the seed is odd, it also cuts each text log to begin at the server's last start.

The test carries out the plan's JSON steps. If a choice is open, it draws a folder from the seed and passes its name to
`--keep`. If the server lists conflict, it puts the list in force on every member, and asks again. If the seed is odd,
it follows the `alternative` steps, which allow any start order. It starts the servers in the worst order that the steps
permit, and validates the result.

A plan without a choice must keep every acknowledged marker (see `tests.real.diagnosis.writes`) in `validate`'s input,
and must not bring back one that only a copy has. While a choice is open, there may be no steps and no pass, and each
number of znodes in the inventory must be the one that ZooKeeper's own classes load. After `--keep`, every server must
serve the tree that they load from that folder, apart from the znodes that expire. A loss is *avoidable* if one folder
loads all those markers, and no choice offers such a folder. A plan also fails if it deletes a snapshot or an intact
record, or leaves two leaders, a reused epoch or differing trees.

With `record --one-disk`, exactly one disk is lost, damaged or lagging, and no epoch follows. Half of these ensembles
use autopurge. At least 25 of 30 must get steps without a choice. For the others, the test keeps the folder with the
highest zxid in the inventory. None may lose an acknowledged marker.
"""
