"""The package ``zabcheck.reports.files``."""
