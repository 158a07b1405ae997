"""The package ``zabcheck.model.zookeeper.transitions``."""
