"""The package ``zabcheck.model.zookeeper.protocol``."""
