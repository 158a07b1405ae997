"""Deterministic replay of model runs on the reference server's code, in one process and without sockets or clocks.

The model's transition functions run unchanged, but on servers with real data directories, databases and wire encoding.
`replay` executes a run on the `ensemble` and compares it with the model after every step.

May import ``conformance.result``, ``conformance.startup``, ``checker``, ``model``, ``formats``, ``traces`` and
``implementation``.
"""
