"""The package ``zabcheck.checker.native_engine``."""
