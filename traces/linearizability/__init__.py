"""Checks histories of operations on registers for linearizability, or against ZooKeeper's consistency model.

`search` orders the operations, for both models. `check` runs it per key, with relaxations that shorten the proof of a
violation.

May import the events, the results, the readers, `ingest`, `decide` and the base of the rules.
"""
