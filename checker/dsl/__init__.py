"""The package ``zabcheck.checker.dsl``."""
