"""The package ``zabcheck.model.zab.transitions``."""
