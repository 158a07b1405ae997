"""Parsers that turn one kind of evidence into events. They report observations and check no properties.

`logs` reads text logs, `pcap` packet captures, `disks` data directories, `client_history` client histories, and
`itf` Apalache and Quint traces. `supervision` connects the readers of large files to a validation.

May import `checker`, `model`, `formats`, msgspec, dpkt, hyperscan and, within `traces`, the event schema and
`membership`.
"""
