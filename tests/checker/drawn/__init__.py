"""A differential test: it draws small models, and compares the checker and its front ends with a brute-force oracle.

Each seed gives a model of 6 to 100 states, the options of a check, and a repaired version of the model. The models use
bounds, constraints, fairness, exemptions from liveness, options, variants, coverage goals, opt-in properties and
`needs=`. Many have a reason not to pass: no property, a vacuous one, an undeclared end, an assertion before a guard, or
a shared object. The oracle is an explorer that imports nothing of zabcheck, and has its own statement of the pass rule.
It states `eventually`, `leads_to` and fairness as the formulas of TLA+, and evaluates them by the textbook definitions
on the lassos of the whole graph, with its faults and stuttering steps.

- Both engines and stores, symmetry and a resumed search must give the oracle's verdicts, statuses, state counts and
  doubts. The run to an undeclared end must be a shortest one.
- Each lasso of a search or a walk must be fair and violate its formula. The marked cause of a counterexample must be
  the first step that does not exist without the variant.
- Random walks must report no false violation, and no `exercised` property that nothing can exercise. They must have
  no doubt about a fault that does not exist, and must not pass if every sample gives a reason for doubt.
- The command line, the gate and its reports, and pytest must give the verdicts and caveats of the result in Python.
- Stepping, `replay`, written tests and `validate --model` must agree with the oracle on violations. `replay` and
  written tests must also agree after the repair.

The score in docs/accuracy.md is that of 300 seeds from 14921000.

Each model takes about two CPU seconds. After a disagreement, the test keeps the model's folder, and prints commands
that reproduce it. `--warm-caches` repeats the native searches with the transitions that the first run cached.
`--engines-only` runs only the plain searches in each engine.

The test does not cover `@model.varies`, channels or refinement. It tests resuming from a checkpoint only after a stop
at a depth limit. `zabcheck gate` normally runs its checks in separate processes, but does so here in only one test.
"""
