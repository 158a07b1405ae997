"""The package ``zabcheck.traces.readers.logs``."""
