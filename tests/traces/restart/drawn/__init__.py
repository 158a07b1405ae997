"""A property test of recovery plans: it draws stopped ensembles, and carries out each plan on their files.

It needs no servers. It generates disks and backups from a seed, and runs the commands of every offered plan on them. It
also interrupts one plan, and asks for a new one. `--keep FOLDER` saves the files of a seed. Some histories have a lost
disk that rejoined, a restore followed by a start, a discarded tail, or folders from before a reset, whose zxids repeat.
Some disks have fuzzy snapshots, or a wrong tree that a leader sent by SNAP, and some lack digests or transaction logs.
Some have lost their snapshots, or have a torn one.

The oracle knows the drawn history and its acknowledged writes. It reads the files without zabcheck, elects a leader for
each permitted start order, and demands the following:

- A plan without a choice keeps every supplied transaction, and revives none that a later epoch has discarded.
- No choice is asked if one sound disk has everything, the logs show that, and no later epoch omits any of it.
- Each choice leaves nothing to a TRUNC, and all that it says about its loss is true of the resulting history.
- `check restart` passes without `--keep` only if every plain start keeps all supplied transactions, and every
  acknowledged write that any file has, and revives none.
- `check restart` does not pass while a choice is open. With `--keep`, it passes only if every plain start keeps the
  chosen acknowledged writes.
- After the steps of a choice, and without the folders that it gives up, no choice remains.

The last two use one drawn choice of each plan. The test has no observers, text logs, archives, corrupt records, clock
steps, or trees that missed a delete.
"""
