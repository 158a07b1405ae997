"""The package ``zabcheck.formats.streams``."""
