"""The package ``zabcheck.reports.text``."""
