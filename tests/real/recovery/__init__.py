"""Compares the predicted recovery of damaged data directories with Apache ZooKeeper's.

Each directory gets one to three faults, such as a truncated file, a flipped bit or a wrong epoch file. `validate` is
told the release, and no log record exceeds 2 MB. The score in docs/accuracy.md is that of 100 held-out seeds from
14960000, on releases from 3.6.2 to 3.10.0.

`validate` predicts whether a server can start, which snapshot it loads, and its last zxid.
"""
