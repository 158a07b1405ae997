"""The package ``zabcheck.traces.rules.logs``."""
