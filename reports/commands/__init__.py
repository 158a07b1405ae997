"""The package ``zabcheck.reports.commands``."""
