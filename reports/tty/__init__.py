"""The package ``zabcheck.reports.tty``."""
