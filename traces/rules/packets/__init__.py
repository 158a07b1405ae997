"""The package ``zabcheck.traces.rules.packets``."""
