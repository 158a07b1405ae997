"""The rules over the events of data directories.

May import what the parent package may.
"""
