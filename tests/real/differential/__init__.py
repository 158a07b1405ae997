"""Runs kazoo programs both in the checker and on Apache ZooKeeper: the checker must reach every real outcome."""
