"""The package ``zabcheck.traces.membership``."""
