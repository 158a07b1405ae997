"""Readers of a server's data directory.

`data_dir` yields its events, in which `record_runs` stand for many log records. `log_index` reads ranges of
transactions back, to advance a `replica_tree`, which loads a snapshot in `node_blocks`.

The Python readers define the formats and every error. The optional C extension scans *ordinary* input, which is
well-formed and could come from a server, and stops at anything else. Python then reads that record or znode. C works
on the buffers that Python fills, so it needs no support for archives or compression, and each call is short enough for
limits and Ctrl-C.

The disk rule checks equal runs of all servers in one step. Around a gap, a mismatch or a snapshot, the validator
bisects them into single records. Client histories, lock queues and redaction need each record, so they get no runs.
Snapshots are scanned and logs indexed on several threads; the rules and the trees use the calling thread.

May import `formats` and, within `traces`, the event schema, `membership`, `threads` and `supervision`.
"""
