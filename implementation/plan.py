"""The former import path and name of `EnsembleLayout`."""

from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports

__all__ = ["HOST", "Plan", "free_ports"]

Plan = EnsembleLayout
