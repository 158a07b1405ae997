"""Derives the facts about each server's disk that the rules, the restart search and the advice share.

=====================  ================================================================================
`next_start`           a server's release, and the result of its next start, from the next four
`recovery`             ZooKeeper's procedure, on the summaries of the files
`loader`               its replay on a fuzzy snapshot
`record_types`         the operations that a release does not apply
`directory_loads`      those two, on the files of one directory
`replicas`             the trees at a common zxid and the incomplete ones among them, from the next three
`replay_plan`          the transactions to apply
`replica_rebuild`      their application, with the digest checks
`tree_diff`            the differences
`equal_records`        whether two records are copies of one transaction
`log_tails`            the evidence of a commit at the end of a log
=====================  ================================================================================

May import `ingest` and the layers below it, and the catalog.
"""
