"""Rules over data directories.

`disk_consistency` checks the transaction logs, and `recovery` predicts whether a server starts. `replicas` compares
the servers' data trees: it selects transactions (`replay_plan`), applies them (`replica_rebuild`), and lists the
differences (`tree_diff`).

May import what the parent package may, and `ingest`.
"""
