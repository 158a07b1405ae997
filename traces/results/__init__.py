"""The package ``zabcheck.traces.results``."""
