"""The package ``zabcheck.formats.config``."""
