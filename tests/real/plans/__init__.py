"""An oracle for recovery plans: a program carries out their steps on real servers with damaged data directories.

The test first runs an ensemble under load. Some runs include a membership change, a quorum that begins a conflicting
history, or a leader that lacks a znode. The test then kills all servers, and damages one, most or all disks. It can
tear the last transaction record, change epoch files, delete transaction logs, wipe a disk, rename `version-2`, or
restore a backup. If the seed is odd, it also cuts each text log to begin at the server's last start.

The test carries out the plan's JSON steps. If a choice is open, it draws one from the seed and passes its name to
`--keep`. If the server lists conflict, it puts the list in force on every member, and asks again. If the seed is odd,
it follows the `alternative` steps, which allow any start order. It starts the servers in the worst order that the steps
permit, and validates the result.

A plan that is neither a choice nor a fallback must keep every acknowledged marker (see `tests.real.diagnosis.writes`)
in `validate`'s input, and must not bring back one that only a copy has. A choice must name each marker that it gives up
or takes from a copy, and the live tree must agree with its paths and its znode count. Markers are only some of the
writes, so they give only bounds for a choice's numbers of writes and their times. A loss is *avoidable* if one source
has all those markers, and no choice offers to keep them. A source is a disk, a backup, or a snapshot combined with a
damaged server's transaction logs. A plan also fails if it leaves two leaders, a reused epoch or differing trees.

With `record --one-disk`, exactly one disk is lost, damaged or lagging, and no epoch follows. At least 90 % of these
incidents must get a plan that is neither a choice nor a fallback, and none may lose an acknowledged marker.
"""
