"""The package ``zabcheck.model.zookeeper.presets``."""
