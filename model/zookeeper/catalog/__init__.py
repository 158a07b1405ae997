"""Data about ZooKeeper's releases: version ranges, behavior switches, known bugs and client-visible differences.

A release maps to one `switches.Switches` value: the defaults, changed by its bugs and by other differences.

May import `zabcheck.model.formatting`, `zabcheck.checker.UsageError` and `zabcheck.checker.dsl.report_data`.
"""
