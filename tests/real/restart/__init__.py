"""An oracle for `zabcheck check restart`: real servers, started in several orders on damaged data directories.

Each ensemble with a recommended order is started twice: in that order, and in another, if possible one that is
predicted to do harm. The scores in docs/accuracy.md are those of 40 held-out seeds from 109000, on releases from 3.6.4
to 3.9.6.

The ensembles have no purged or corrupt files, observers or differing server lists. `check restart` recommends an order
for 34, and no recommended order lost an acknowledged write that another order keeps. For all 68 starts, zabcheck
correctly predicted the leader, the surviving znodes and the servers that cannot join. Six of these predictions allowed
several outcomes. For one start, zabcheck was wrong about which servers would end with different trees.
"""
