"""An oracle for `zabcheck check restart`: real servers, started in several orders on damaged data directories.

Each ensemble with a recommended order is started twice: in that order, and in another, if possible one that is
predicted to do harm. The scores in docs/accuracy.md are those of 20 held-out seeds from 14970000, on releases from
3.6.2 to 3.10.0.

The ensembles have no purged or corrupt files, observers or differing server lists. The search recommends an order
for each, and no recommended order lost an acknowledged write that another order keeps. For all 40 starts, zabcheck
correctly predicted the leader, the diverging trees and the servers that cannot join. Two of these predictions allowed
several outcomes. For one ensemble, the search overlooked writes that an earlier epoch had lost, and that only an old
snapshot still has. `check restart` does not pass on it, and `validate` reports that loss.
"""
