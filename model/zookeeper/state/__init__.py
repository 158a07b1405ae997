"""The package ``zabcheck.model.zookeeper.state``."""
