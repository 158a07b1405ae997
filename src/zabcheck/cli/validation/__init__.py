"""The package ``zabcheck.cli.validation``."""
