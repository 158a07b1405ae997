"""The package ``zabcheck.checker.exploration``."""
