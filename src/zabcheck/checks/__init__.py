"""Checks that take several searches, and the explanation of their counterexamples.

`suite` runs the standard suite, `composition` the parts of ``--compose``, and `reduction` a reduced model before the
unreduced one. `abstract_refinement` compares a model with abstract Zab, and `root_cause` finds a trace's faulty step.

May import `checker` and `model`.
"""
