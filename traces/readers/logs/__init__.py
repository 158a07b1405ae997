"""Parses ZooKeeper's text logs into events.

A *layout* is the arrangement of time, level, thread and class around the *message*, as set in log4j or logback. A
*collector* (Docker, kubectl, syslog) may add a *prefix* to each line, which names the line's *origin*: a container,
pod or host.

`files` splits a file into per-server logs, `rotation` orders rotated files, `tail` follows a growing one, and
`repeats` discards the lines that were delivered twice.
`exports` reads the tables that log stores export, and `export_rows` turns them into per-server logs.
`lines` splits lines into fields, using a layout inferred by `layout` or `json_layout`. `patterns` lists the known
messages in the form that `message_pattern` defines, and `symptoms` classifies the `java_exceptions`. `parser` turns
both into events; `incarnation` holds its state, and `emitter` orders its output. `excerpts` reads a text that has no
known message.

`scanner` extracts the relevant lines from the `chunks` of a file. It uses `keywords` to skip the others,
`routine_lines` and `templates` to merge those about clients, and `boundaries` to find each server's first and last.
`scans` stores the result, and `scan_workers` runs several scans at once.

A scan gives the same results as `ServerLog.read_lines`, which parses every line: the keywords are derived from the
message patterns and the warning levels, merged lines keep each warning's time and location, and a template matches
only records that differ in numbers that do not identify the server. Nothing is skipped in a layout without levels.

May import `formats`, msgspec, hyperscan and, within `traces`, the event schema, `results` and `supervision`.
"""
