"""Runs of the model, taken by servers without sockets or clocks, and compared with the model after each step.

`reenactment` takes a run that the checker found and lets `staged_ensemble` go the same way with files and bytes.
"""
