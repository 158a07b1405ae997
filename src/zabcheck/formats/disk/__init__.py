"""Codecs for the files in a data directory: transaction logs, snapshots, epoch files and ``myid``.

Readers stream their input in constant memory. Encoders return bytes; writing them durably is up to the caller.
`native` is the optional C extension (``csrc``), which reads ordinary input in bulk.

May import the top-level modules of `zabcheck.formats` and `zabcheck.formats.streams`.
"""
