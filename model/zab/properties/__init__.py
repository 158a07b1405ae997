"""Properties of the `zab` model: invariants, reachability goals and allowed terminal states.

Each function is registered under a name in `zabcheck.model.properties`, which holds its definition and source.

May import the rest of `zabcheck.model.zab` except `transitions`, the shared modules of `zabcheck.model`, and the
modeling primitives of `zabcheck.checker`.
"""
