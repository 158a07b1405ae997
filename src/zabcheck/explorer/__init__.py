"""The back end of ``zabcheck explore``: a loopback HTTP server with JSON endpoints for one model or recording.

The pages and their scripts are in `zabcheck.reports.explorer`.

May import ``checker``, ``traces`` and ``reports``.
"""
