"""Checks that take several searches, and the explanation of their counterexamples.

`suite` builds the standard suite and `suite_runner` runs it. `composition` runs the parts of ``--compose``, and
`reduction` a reduced model before the unreduced one. `abstract_refinement` compares a model with abstract Zab, and
`root_cause` finds a trace's faulty step. `restart` checks the start orders of recorded disks.

May import `checker` and `model`; `restart` also `traces` and `reports`.
"""
