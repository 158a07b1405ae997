"""The package ``zabcheck.checker.evaluation``."""
