"""The package ``zabcheck.formats.wire``."""
