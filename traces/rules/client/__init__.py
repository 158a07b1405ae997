"""The package ``zabcheck.traces.rules.client``."""
