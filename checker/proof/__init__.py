"""Unbounded safety proofs by inductive invariants, and refinement checks that tie a model to a proved protocol.

A protocol is a first-order transition system (a *theory*), in the style of Ivy. Its invariant is *inductive* if it
holds initially and every transition preserves it; if it also implies the safety properties, they hold for any number
of servers. Each of these conditions is an *obligation*, which z3 discharges. A *structure* is a finite state of a
theory, and its elements are *individuals*. Nothing here is specific to Zab.

=====================  ====================================================================
`formula`              sorts, relations and formulas as immutable values
`theory`               transitions, invariant and safety properties; mutants of a theory
`obligations`          generates the verification conditions
`solver`               encodes and solves one obligation with z3
`prover`               discharges all obligations, with retries
`smtlib`               exports obligations for other solvers
`formula_compiler`     compiles formulas to Python functions
`finite_model`         finite structures, and runs of a theory in them
`counterexample`       minimizes and confirms z3's counterexamples
`refinement`           checks that an executable model simulates a theory
`model_states`         its memoized model side: numbered states and mapped steps
`theory_states`        its memoized theory side: numbered states, guards and claims
`read_memo`            memoizes functions by the value ids that they read
`quorum_intersection`  checks arbitrary quorum systems with z3
`result`               result types
`z3_search_path`       restricts where z3 looks for its shared library
=====================  ====================================================================

May import `errors`, `result`, `dsl`, `evaluation`, `counterexample` and `exploration` from the checker, and z3.
z3 is slow to load, so `formula`, `theory`, `finite_model`, `refinement` and `result` must not import it.
"""

from zabcheck.checker.proof.z3_search_path import restrict_library_search

restrict_library_search()
