"""Codecs for ZooKeeper's file, wire and configuration formats.

Each format is read and written by one module, which the validator and the reference server share, so they cannot
interpret the same bytes differently. Encodings used both on disk and on the wire (jute, transactions, zxids) are at
the top level, as is `data_tree`, which defines the effect of transactions on the tree that snapshots store.

Input is untrusted and may be torn, truncated or corrupt. File readers raise `errors.UnreadableError` with the file
name and offset; stream decoders raise `streams.incremental.DecodeError`.

May import `zabcheck.model`, `zabcheck.checker` and cramjam, but neither trace events nor the server.
"""
