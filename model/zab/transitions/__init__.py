"""Transitions of the `zab` model: one module per protocol phase, and `faults`.

The first paragraph of a transition's docstring is its description in ``zabcheck models zab``. In each
transition, ``me`` is the state of the server that acts.

May import the rest of `zabcheck.model.zab` except `properties`, the shared modules of `zabcheck.model`, and the
modeling primitives of `zabcheck.checker`.
"""
