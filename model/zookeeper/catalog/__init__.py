"""The package ``zabcheck.model.zookeeper.catalog``."""
