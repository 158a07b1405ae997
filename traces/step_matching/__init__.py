"""The package ``zabcheck.traces.step_matching``."""
