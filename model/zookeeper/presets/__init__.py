"""Presets: the `zookeeper` model under other names, with different default bounds and extra properties.

May import all of `zabcheck.model.zookeeper`, the shared modules of `zabcheck.model`, and the modeling primitives
of `zabcheck.checker`.
"""
