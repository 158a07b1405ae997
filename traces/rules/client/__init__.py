"""Rules about clients: ZooKeeper's session guarantees, and the safety of recipes such as locks and barriers.

May import the parent package, `event` and `results` of `zabcheck.traces`, and `zabcheck.formats`.
"""
