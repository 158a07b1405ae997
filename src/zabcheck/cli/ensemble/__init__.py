"""Commands that start the reference server: ``server`` runs one process, ``run`` a local ensemble.

A *shell command* is a line such as ``kill leader``. It comes from the interactive prompt, the control socket or the
fault injector. A *workload* is a set of kazoo clients that run a recipe on the ensemble.

May import the shared modules of ``cli``, ``cli.validation``, the API modules, ``checker``, ``model``, ``formats``,
``traces``, ``implementation``, ``conformance``, ``reports`` and prompt_toolkit.
"""
