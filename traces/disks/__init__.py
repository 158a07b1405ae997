"""Derives the facts about each server's disk that the rules, the restart search and the advice share.

=====================  ================================================================================
`account`              the disk of a stopped server, as found, repaired or copied
`intact_part`          the part of a disk that precedes the damage at its end
`gaps`                 the disks that skip the end of an epoch
`unlinked`             the writes that a later tree lacks, if no log links the two
`audit`                those two, for a validation
`chain`                the records of several folders as one sequence
`forks`                the records of disks, and the zxids that stand for two transactions
`autopurge`            the snapshots that the purge at a start deletes
`next_start`           a server's release, and the result of its next start, from the next five
`recovery`             ZooKeeper's procedure, on the summaries of the files
`loader`               its replay on a fuzzy snapshot
`record_types`         the operations that a release does not apply
`real_loads`           the znodes that a real build loads wrongly
`directory_loads`      those three, on the files of one directory
`replicas`             the trees at a common zxid and the incomplete ones among them, from the next four
`replay_plan`          the transactions to apply
`replica_rebuild`      their application, with the digest checks
`shared_replay`        one replay for the servers that have the same tree and records
`tree_diff`            the differences
`wrong_replicas`       the trees that have lost znodes
`own_tree`             the tree that one disk should load
`equal_records`        whether two records are copies of one transaction
`log_tails`            the evidence of a commit at the end of a log
=====================  ================================================================================

May import `ingest` and the layers below it, and the catalog.
"""
