"""Textbook protocols, from a puzzle to Raft, each with a state count published or measured independently.

``docs/examples.md`` introduces them in order of difficulty. Each is one file that users can copy as a starting point.

May import only `zabcheck.checker`.
"""
