"""The package ``zabcheck.conformance``."""
