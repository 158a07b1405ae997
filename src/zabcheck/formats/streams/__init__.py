"""Byte sources, decompression and incremental decoding, independent of ZooKeeper's record formats.

A *source* is a named file or archive member that can be opened repeatedly. An *incremental decoder* parses a stream
that arrives in chunks of arbitrary size.

May import `zabcheck.formats.errors` and cramjam.
"""
