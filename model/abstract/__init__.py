"""Unbounded Zab as a first-order transition system, with an inductive invariant that proves its safety.

`protocol` defines the relations, axioms and transitions, `invariant` the conjuncts, and `safety` the properties that
they imply. `mutants` checks that the proof can fail. The ``*_refinement`` modules map each step of an executable model
to steps of this protocol.

z3's budget is in resource units, not in seconds, so a verdict does not depend on the machine's load. Another z3 build
may count the units differently. Counterexamples are re-evaluated in Python, and an unsafe mutant also has a real trace.

May import the other models, the modelling API and the formula language of `zabcheck.checker.proof`.
"""

from dataclasses import replace

from zabcheck.model.abstract.guard_messages import GUARD_MESSAGES
from zabcheck.model.abstract.instance import ensemble, individuals
from zabcheck.model.abstract.invariant import INVARIANT
from zabcheck.model.abstract.mutants import MUTANTS, start_of
from zabcheck.model.abstract.protocol import PROTOCOL
from zabcheck.model.abstract.safety import SAFETY

THEORY = replace(PROTOCOL, invariant=INVARIANT, safety=SAFETY, mistakes=GUARD_MESSAGES)

__all__ = ["MUTANTS", "THEORY", "ensemble", "individuals", "start_of"]
