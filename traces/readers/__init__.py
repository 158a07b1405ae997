"""The package ``zabcheck.traces.readers``."""
