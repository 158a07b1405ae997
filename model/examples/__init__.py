"""Textbook protocols, from a puzzle to Raft, each with a state count published or measured independently.

``docs/models/examples.md`` lists them in order of difficulty, with the state count and the line "Demonstrates" of each
module's docstring. Each is one file that users can copy.

May import only `zabcheck.checker`.
"""
