"""Reconstructs what a recording shows about each server, before any property is checked.

`gaps` keeps the account of missing evidence.

May import `event`, `membership`, `results` and `readers` of `zabcheck.traces`.
"""
