"""The package ``zabcheck.checker.stepping``."""
