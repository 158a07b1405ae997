"""Compares the rule for the replay of a fuzzy snapshot with ZooKeeper's own loader.

For the score in docs/accuracy.md, the snapshots come from all interleavings with a few writes, from random longer
interleavings, and from busy servers (held-out seeds). They are loaded with ZooKeeper 3.9.5 and with Debian's 3.8.0. A
backported fix makes Debian's build load snapshots like 3.8.4, so that build is scored against the predictions for
3.8.4.

The predictions for Apache's 3.8.0 would match only 4,262 of that build's 6,000 loads. zabcheck must predict exactly
which znodes each load damages, and its only errors are due to ZOOKEEPER-3145, which it does not model. No workload has
quotas or reconfiguration. All 13 remedies of `validate` that were tried on real servers restored the complete tree.
"""
