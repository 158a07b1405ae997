"""The reference semantics: running one model function on one state.

A `StateSchema` flattens the state tree into numbered *fields*, so that a state is a tuple of values. Model functions
receive a *proxy* that looks like the original objects and forwards every access to an *accessor*. The accessor
determines the kind of evaluation: direct, read-only, or tracked for memoization. A *projection* is the result of
`Cell.view`; a function that reads one depends only on that result. A *selection* lists the instances to evaluate.

May import: `checker.errors`, `checker.suggestions` and `checker.dsl`.
"""
