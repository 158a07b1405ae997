"""The package ``zabcheck.model.zab.properties``."""
