"""Checks histories of operations on registers for linearizability, or against ZooKeeper's consistency model.

May import the events, the results, the readers, `ingest`, `decide` and the base of the rules.
"""
