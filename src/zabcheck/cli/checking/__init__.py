"""The package ``zabcheck.cli.checking``."""
