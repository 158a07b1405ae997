"""The package ``zabcheck.traces.ingest``."""
