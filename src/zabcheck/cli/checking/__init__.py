"""Commands that use models: check, simulate, replay, conform, bugs, graph, explore, quorum, prove and refine.

Each command has a module of its name. `search_runner`, `sweep` and `stored_query` hold supporting code.

May import the shared modules of ``cli``, the API modules, ``checker``, ``model``, ``formats``, ``traces``,
``implementation``, ``conformance``, ``reports`` and ``explorer``.
"""
