"""Parses packet captures of the traffic between servers into events.

`segments` extracts TCP segments from pcap and pcapng files, `reassembly` rebuilds the byte streams, `addresses`
maps endpoints to server ids, and `parser` decodes the quorum and election protocols. `usability` decides whether
the capture counts as evidence. A *flow* is one direction of a TCP connection.

May import `checker`, `formats`, dpkt and, within `traces`, the event schema and `membership`.
"""
