"""The engine-independent parts of a search, and the interpreted engine.

A *query* holds the caller's model, scope, variants and options. A *problem* is a query prepared for an engine. An
engine fills in `SearchStats`, including a *hit* for each decided property: the first state that violates it or, for a
goal, satisfies it. `verdicts` turns the statistics into a `CheckResult`. *Levels* are BFS depths, starting at 1.

May import: `checker.errors`, `checker.suggestions`, `checker.diagnostics`, `checker.dsl`, `checker.result`,
`checker.evaluation`, `checker.counterexample` and networkx.
"""
