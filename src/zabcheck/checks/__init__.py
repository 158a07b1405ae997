"""The four kinds of check (`search`, `suite`, `release` and `restart`), and the explanation of their counterexamples.

`suite` builds the standard suite and `suite_runner` runs it. `composition` runs the parts of ``--compose``, and
`reduction` a reduced model before the unreduced one. `abstract_refinement` compares a model with abstract Zab, and
`root_cause` finds a trace's faulty step.

May import all lower layers, but only `release` and `restart` may import `traces` or `conformance`.
"""
