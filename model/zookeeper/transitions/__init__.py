"""Transitions of the `zookeeper` model: the guards that decide when each handler in `protocol` runs, and faults.

The first paragraph of a transition's docstring is its description in ``zabcheck models zookeeper``.

May import `catalog`, `scope`, `assertions`, `state`, `protocol` and `ensemble` of `zabcheck.model.zookeeper`, the
shared modules of `zabcheck.model`, and the modeling primitives of `zabcheck.checker`.
"""
