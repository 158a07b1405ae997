"""The modeling language: `Model`, its declarations, and the primitives that model functions call.

A *value* is immutable data that a state field can hold. A *record* is a mutable dataclass inside a state, and a
*cell* is a field with named operations, such as a `Channel`. A *scope* is a frozen dataclass of bounds. An *instance*
is a transition or property with its arguments bound. An *actor* is the first argument of a transition.

May import: `checker.errors` and `checker.suggestions`. As the only exception, `Model.refines` imports
`exploration.refinement_mapping` lazily.
"""
