"""The command line: argument parsing, dispatch, exit statuses and report writing.

`main` calls `commands.run`, which imports only the module of the requested command. A command module defines
``run(arguments)``, which returns the exit status, and ``build_parser()``. Commands import heavy dependencies
lazily, so that ``--help`` and usage errors stay fast.

A *query* is a model with a scope, variants and search options. A *report* is an output file that states a verdict.
In every module, ``args`` is the parsed namespace and ``arguments`` is the list of raw command-line words.

May import every other package except ``testing``, and rich, prompt_toolkit and shtab. ``gate`` is loaded by name only.
"""
