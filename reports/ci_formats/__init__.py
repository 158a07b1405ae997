"""The package ``zabcheck.reports.ci_formats``."""
