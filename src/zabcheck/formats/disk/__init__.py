"""The package ``zabcheck.formats.disk``."""
