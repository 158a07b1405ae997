"""Conformance testing: replay runs of a model on an implementation, and compare the two after every step.

A *run* is a sequence of model steps (its *path*) with the states before and after them. A *divergence* is the first
step after which the implementation differs from the model. Three independent harnesses share the types in `result`:

- `in_process` drives the reference server's storage and wire code, without sockets or clocks.
- `apache` drives Apache ZooKeeper JVMs through the Java debugger.
- `recipes` drives kazoo clients against a live ensemble.

`expansion` turns a run with coarse steps into one that the `apache` harness can replay, and
`replayable_steps` says which choices and interruptions that harness can make.
`builds` uses the `apache` harness to test a ZooKeeper build for known bugs.

May import ``checker``, ``model``, ``formats``, ``traces``, ``implementation``, kazoo and platformdirs.
"""
