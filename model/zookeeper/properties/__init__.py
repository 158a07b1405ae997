"""The package ``zabcheck.model.zookeeper.properties``."""
