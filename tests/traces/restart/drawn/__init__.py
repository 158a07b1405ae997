"""A property test of recovery plans: it draws stopped ensembles, and carries out each plan on their files.

It needs no servers. It generates disks and backups from a seed, and runs the commands of the plan, or of every
choice. It also interrupts one plan, and asks for a new one. `--keep FOLDER` saves the files of a seed. Some histories
have a lost disk that rejoined, a restore followed by a start, a discarded tail, or folders from before a reset, whose
zxids repeat. Some disks have fuzzy snapshots, or a wrong tree that a leader sent by SNAP, and some lack digests or
transaction logs. Some have lost their snapshots, or have a torn one.

The oracle knows the drawn history and its acknowledged writes. It reads the files without zabcheck, elects a leader for
each permitted start order, and demands the following:

- A plan without a choice keeps every supplied transaction, and every acknowledged write that any file has. It revives
  none that a later epoch has discarded. `check restart` passes without `--keep` only if every plain start does the
  same.
- No plan deletes a file, or uses an epoch again.
- Undamaged folders whose logs link them into one history get steps without a choice.
- While a choice is open, there are no steps and no pass. Every folder that starts with a right tree can be kept, and
  the facts of the inventory are true.
- The steps of each choice give every server exactly that folder's tree, and leave nothing to a TRUNC. With `--keep`,
  `check restart` passes only if every plain start gives every server that tree.
- After the steps of one drawn choice, and without the folders that it gives up, no choice remains, unless the kept
  folder's own files are not one history.

The test has no observers, text logs, archives, corrupt records, clock steps, or trees that missed a delete.
"""
