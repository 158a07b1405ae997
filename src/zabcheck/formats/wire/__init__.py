"""Codecs for the two server-to-server protocols: election messages and quorum packets.

The decoders are incremental and do no I/O, so they work on both live sockets and packet captures. `resynchronization`
finds the first message of a stream whose start is missing.

May import `zabcheck.formats.jute` and `zabcheck.formats.streams`.
"""
