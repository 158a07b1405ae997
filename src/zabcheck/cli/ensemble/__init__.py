"""The package ``zabcheck.cli.ensemble``."""
