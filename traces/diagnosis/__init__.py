"""The package ``zabcheck.traces.diagnosis``."""
