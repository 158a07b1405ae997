"""Textbook protocols, from a puzzle to Raft, each with a state count published or measured independently.

``docs/models/examples.md`` introduces them in order of difficulty. Each is one file that users can copy.

May import only `zabcheck.checker`.
"""
