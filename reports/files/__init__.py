"""Atomic output of report files and evidence directories.

Both can be checked for writability before a long search starts, and neither is ever left partially written.

May import only ``zabcheck.atomic_write`` and ``zabcheck.format_versions``.
"""
