"""Runs kazoo programs both in the checker and on Apache ZooKeeper: the checker must reach every real outcome.

An *outcome* is a violated property, or a random program's return values and final znodes. Each program runs up to 20
times on the server, with connection losses, expiries and client crashes. Two predefined programs test only that the
checker withholds a verdict.

The score in docs/accuracy.md is that of `--first-seed 5000`: 43 predefined and 60 random programs, on a standalone
ZooKeeper 3.8.0.

As a control, the checker also ran without injecting faults, and then missed 400 real outcomes.
"""
