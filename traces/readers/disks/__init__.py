"""Readers of a server's data directory.

`data_dir` yields its events, in which `record_runs` stand for many log records. `log_index` reads ranges of
transactions back, to advance a `replica_tree` or its counterpart in the C extension, `native_tree`.

May import `formats` and, within `traces`, the event schema, `membership`, `threads` and `supervision`.
"""
