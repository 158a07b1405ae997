"""Turns the path that an engine found into a readable trace, and replays stored traces.

A *path* is a sequence of `PathStep`; a *trace* adds the rendered changes, messages and narration. Every path is
replayed by the interpreter before it is shown. A *lasso* is a liveness counterexample: a prefix and a fair cycle.
A *lifecycle* summarizes the steps that matter to one subject, such as a transaction. The *baseline* is the same model
without known bugs. An *alignment* is a run of a finer model that matches a given run.

May import: `checker.errors`, `checker.suggestions`, `checker.dsl`, `checker.result` and `checker.evaluation`.
"""
