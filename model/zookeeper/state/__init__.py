"""The state of one server, and the messages and events that it emits.

Class names, field names and enum values appear in reports and checkpoints, so they are part of the file formats.
Private module-level functions are the projections and updates that `Cell` classes pass to ``view`` and ``apply``;
the checker memoizes them by name.

May import `catalog` and `scope` of `zabcheck.model.zookeeper`, the shared modules of `zabcheck.model`, and the
modeling primitives of `zabcheck.checker`.
"""
