"""The package ``zabcheck.checker.counterexample``."""
