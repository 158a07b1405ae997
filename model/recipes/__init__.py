"""Client recipes (locks, elections, barriers) and the model of the ZooKeeper service that they run against.

A *recipe* is a generator that yields the requests of `requests` and receives their responses. The checker explores it
against `service`, and `zabcheck.conformance.recipes` runs the same function on real servers. A *belief* is a client's
claim, such as "I hold the lock"; a *flaw* is a variant that reproduces a known bug.

The function names, local variables and bytecode offsets of a suspended recipe are part of the state. Renaming a
generator or one of its locals therefore changes fingerprints, and needs a new `Model.version`.

May import the modelling API and `zabcheck.model.properties`.
"""
