"""Properties of the `zookeeper` model: invariants, liveness properties and reachability goals.

Each function is registered under a name in `zabcheck.model.properties`, which holds its definition and source.
``NEEDS_*`` constants are the options without which a property is skipped.

May import `catalog`, `scope`, `state`, `protocol` and `ensemble` of `zabcheck.model.zookeeper`, the shared modules
of `zabcheck.model`, and the modeling primitives of `zabcheck.checker`.
"""
